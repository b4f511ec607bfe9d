package engine

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"foreshadow/sql/history"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
)

// The mirror follows the primary's schema after a while, and the shadow's rows may be from after a change that the
// mirror does not have yet. A statement that fails as it would under an older schema, or whose tables have other
// names by now, waits for the new one and is read again. The mirror may also be the first to have new columns.

// schemaWait bounds how long a statement waits for a newer schema.
const schemaWait = 30 * time.Second

// explained says that an older schema may be the reason for an error: something is not known or of another type, a
// right has not been granted, a table is no more, or its columns have other names in the shadow.
func explained(err error) bool {
	code := sqlerr.Code(err)
	return strings.HasPrefix(code, "42") && code != sqlerr.SyntaxError ||
		slices.Contains([]string{"3F000", sqlerr.InvalidText, sqlerr.ObjectNotInState}, code)
}

// follower lets a session see the newest schema of the primary that its transaction can.
type follower struct {
	mirror *backend
	names  *names
	shadow Shadow
}

// current does something again as long as it fails in such a way and there is a newer schema than it was done with, and
// once more if it is the shadow that may be behind.
func (f follower) current(ctx context.Context, do func() error) error {
	ctx, cancel := context.WithTimeout(ctx, schemaWait)
	defer cancel()
	again, caughtUp := f.repeatable(), false
	for {
		schema := f.mirror.Schema(ctx)
		err := do()
		switch {
		case err == nil || !explained(err):
			return err
		case again && f.advance(ctx, schema):
		case !caughtUp && errors.Is(err, history.ErrColumns):
			if caughtUp = true; f.shadow.CatchUp(ctx) != nil {
				return err
			}
		default:
			return err
		}
	}
}

// repeatable says that the transaction holds nothing that would be lost if it began anew.
func (f follower) repeatable() bool {
	if f.mirror.temporary || len(f.names.cursors) > 0 {
		return false
	}
	return f.mirror.fresh() || f.mirror.TxStatus() == 'T' && f.mirror.block != ""
}

// advance waits for a newer schema than one, and begins the transaction anew under it.
func (f follower) advance(ctx context.Context, schema int) bool {
	return f.mirror.Newer(ctx, schema) && ctx.Err() == nil && f.leave(ctx, schema)
}

// leave begins the transaction anew under a newer schema than one, which the mirror has, and says whether that was
// possible. A cancelled statement must not leave the client outside its transaction block.
func (f follower) leave(ctx context.Context, schema int) bool {
	ctx = context.WithoutCancel(ctx)
	var err error
	if f.mirror.TxStatus() == 'I' {
		err = f.mirror.Sync(ctx)
	} else if err = f.mirror.run(ctx, "ROLLBACK"); err == nil {
		err = f.mirror.run(ctx, f.mirror.block)
	}
	return err == nil && f.mirror.Schema(ctx) != schema
}

// latest has the transaction see the schema that the primary has now, for a statement that would not fail under an
// older one but answer wrongly. It says so to the client where that is not possible.
func (f follower) latest(ctx context.Context) {
	waiting, cancel := context.WithTimeout(ctx, schemaWait)
	defer cancel()
	if now := f.mirror.Current(waiting); now > 0 {
		schema := f.mirror.Schema(ctx)
		if schema >= now || f.repeatable() && f.leave(ctx, schema) {
			return
		}
	}
	f.mirror.notice(sqlerr.Notice("the primary's schema may have changed since it was read for this answer").
		WithHint("Run the statement again, outside a transaction block."))
}

// renamed says that the shadow, which hears of changes sooner than the mirror, has one of these tables or of their columns
// under another name, or knows that a table is no more.
func (f follower) renamed(ctx context.Context, rels map[string]*rewrite.Relation) bool {
	for _, r := range rels {
		if r.Schema == "foreshadow" || r.Parent {
			continue
		}
		shape, err := f.shadow.At(ctx, history.Named{OID: r.OID}, history.AsOf{})
		if sqlerr.Code(err) == sqlerr.UndefinedTable ||
			shape != nil && (shape.Name != r.Name || shape.Schema != r.Schema || otherColumns(shape, r)) {
			return true
		}
	}
	return false
}

// otherColumns says that each of the two has a column that the other one lacks. A name that both have may then stand for
// different columns, as after x became x_old and y became x.
func otherColumns(shape *history.Shape, r *rewrite.Relation) bool {
	left, lacked := make(map[string]bool, len(shape.Columns)), false
	for _, c := range shape.Columns {
		left[c.Name] = true
	}
	for _, c := range r.Columns {
		lacked = lacked || !left[c.Name] && !c.Generated
		delete(left, c.Name)
	}
	return lacked && len(left) > 0
}

// outdated waits for a newer schema if a table of the statement has another name by now, and says whether it has come.
func (f follower) outdated(ctx context.Context, st *shadowStatement) bool {
	if len(st.history.relations) > 0 || !f.repeatable() || !f.renamed(ctx, st.relations) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, schemaWait)
	defer cancel()
	return f.advance(ctx, st.schema)
}
