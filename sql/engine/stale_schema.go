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
	"foreshadow/sql/types"
)

// The mirror's schema lags behind the primary's, so the shadow's rows can be newer than the mirror's schema. A
// statement that fails in a way that an outdated schema could explain, or whose tables have been renamed, waits for the
// new schema and is prepared again. Conversely, the mirror can have new columns or types before the shadow.

const schemaWait = 30 * time.Second

// maybeStaleSchema reports whether an outdated schema could have caused an error: an unknown object, a type mismatch, a
// missing privilege, a dropped table or renamed columns.
func maybeStaleSchema(err error) bool {
	code := sqlerr.Code(err)
	return strings.HasPrefix(code, "42") && code != sqlerr.SyntaxError ||
		slices.Contains([]string{"3F000", sqlerr.InvalidText, sqlerr.ObjectNotInState}, code)
}

// schemaFollower moves a session to the newest schema that its transaction allows.
type schemaFollower struct {
	mirror *backend
	names  *names
	shadow Shadow
}

// retryOnStaleSchema retries do while it fails with such an error and a newer schema is available. It retries once more
// if the shadow may be behind.
func retryOnStaleSchema[T any](ctx context.Context, f schemaFollower, do func() (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, schemaWait)
	defer cancel()
	again, caughtUp := f.restartable(), false
	for {
		schema := f.mirror.Schema(ctx)
		out, err := do()
		switch {
		case err == nil || !maybeStaleSchema(err):
			return out, err
		case again && f.advance(ctx, schema):
		case !caughtUp && errors.Is(err, history.ErrColumns) && f.shadow.CatchUp(ctx) == nil:
			caughtUp = true
		default:
			return out, err
		}
	}
}

// restartable reports whether the transaction can be restarted without losing state.
func (f schemaFollower) restartable() bool {
	if f.mirror.temporary || len(f.names.cursors) > 0 {
		return false
	}
	return f.mirror.atTransactionStart() || f.mirror.TxStatus() == 'T' && f.mirror.block != ""
}

// advance waits for a newer schema version and restarts the transaction with it.
func (f schemaFollower) advance(ctx context.Context, schema int) bool {
	return f.mirror.Newer(ctx, schema) && ctx.Err() == nil && f.restart(ctx, schema)
}

// restart restarts the transaction and reports whether it now uses a newer schema. It ignores cancellation, which could
// leave the client outside its transaction block.
func (f schemaFollower) restart(ctx context.Context, schema int) bool {
	ctx = context.WithoutCancel(ctx)
	var err error
	if f.mirror.TxStatus() == 'I' {
		err = f.mirror.Sync(ctx)
	} else if err = f.mirror.run(ctx, "ROLLBACK"); err == nil {
		err = f.mirror.run(ctx, f.mirror.block)
	}
	return err == nil && f.mirror.Schema(ctx) != schema
}

// latest moves the transaction to the primary's current schema, for statements that would return wrong results, not
// errors, with an old one. It sends a notice if that is impossible.
func (f schemaFollower) latest(ctx context.Context) {
	waiting, cancel := context.WithTimeout(ctx, schemaWait)
	defer cancel()
	if now := f.mirror.Current(waiting); now > 0 {
		schema := f.mirror.Schema(ctx)
		if schema >= now || f.restartable() && f.restart(ctx, schema) {
			return
		}
	}
	f.mirror.notice(sqlerr.Notice("the primary's schema may have changed since it was read for this answer").
		WithHint("Run the statement again, outside a transaction block."))
}

// renamed reports whether the shadow, which sees changes before the mirror, shows one of these tables as dropped,
// renamed, or with renamed or retyped columns.
func (f schemaFollower) renamed(ctx context.Context, rels map[string]*rewrite.Relation) bool {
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

// otherColumns reports whether a column has different types, or each side has a column that the other lacks. A shared
// name may then refer to different columns, as after renaming x to x_old and y to x.
func otherColumns(shape *history.Shape, r *rewrite.Relation) bool {
	left, lacked := make(map[string]types.Class, len(shape.Columns)), false
	for _, c := range shape.Columns {
		left[c.Name] = types.ClassOf(c.TypeOID, c.TypMod)
	}
	for _, c := range r.Columns {
		stored, ok := left[c.Name]
		if ok && !c.TextDomain && stored != types.ClassOf(c.OID, c.TypMod) {
			return true
		}
		lacked = lacked || !ok && !c.Generated
		delete(left, c.Name)
	}
	return lacked && len(left) > 0
}

// outdated waits for a newer schema if one of the statement's tables was renamed, and reports whether it arrived.
func (f schemaFollower) outdated(ctx context.Context, st *shadowStatement) bool {
	if len(st.history.relations) > 0 || !f.restartable() || !f.renamed(ctx, st.relations) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, schemaWait)
	defer cancel()
	return f.advance(ctx, st.schema)
}
