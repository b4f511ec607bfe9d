package seed

import (
	"context"
	_ "embed" // catalog queries
	"errors"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/postgres/restore"

	"github.com/jackc/pgx/v5/pgconn"
)

//go:embed sql/checks.sql
var checksSQL string

// prover creates what proves the rows: indexes, constraints and triggers. New rows that violate one are taken back.
type prover struct {
	db         *session
	searchPath string
	shape      *shape
	report     *Report
	progress   *progress
	indexer    *indexer
}

// setAside drops check constraints that call the schema's functions, which may read tables that are still empty. They
// are created again with the indexes.
func (p *prover) setAside(ctx context.Context) error {
	var label, table, name, definition string
	var drop strings.Builder
	if err := each(ctx, p.db.Conn, checksSQL, []any{&label, &table, &name, &definition}, func() {
		fmt.Fprintf(&drop, "ALTER TABLE %s DROP CONSTRAINT %s;", table, name)
		e := restore.Entry{Name: table + " " + name, Kind: "CHECK CONSTRAINT",
			SQL: fmt.Sprintf("ALTER TABLE %s ADD CONSTRAINT %s %s;\n", table, name, definition)}
		p.shape.post, p.shape.owners[e.Name] = append(p.shape.post, e), p.shape.loads[label].root
	}); err != nil {
		return err
	}
	return p.db.exec(ctx, drop.String())
}

// start comes before the first new row.
func (p *prover) start(ctx context.Context) error {
	p.indexer.start(ctx)
	first, err := p.db.nextXID(ctx)
	for _, t := range p.shape.tables {
		t.firstXID = first
	}
	return err
}

// restore runs entries of the dump and reports progress.
func (p *prover) restore(ctx context.Context, phase string, entries []restore.Entry) ([]restore.Failure, error) {
	rows, ordered := map[string]int64{}, map[string]bool{} // that foreign keys look at
	for _, t := range p.shape.tables {
		for _, f := range t.fks {
			head := t.name + " " + f.name + "; Type: FK CONSTRAINT; Schema: " + t.schema
			rows[head], ordered[head] = t.n+t.m, f.indexed
		}
	}
	before, merging := "", false
	each := func(e restore.Entry) {
		p.progress.done.Add(rows[before])
		p.progress.step(phase, e.Title())
		before = e.Head()
		if merging != ordered[before] { // two indexes are compared five times faster than hashed
			merging = !merging
			_ = p.db.exec(ctx, fmt.Sprintf("SET enable_mergejoin = %t; SET enable_hashjoin = %t", merging, !merging))
		}
	}
	r := restore.Run{Conn: p.db.admin.PgConn(), Ordinary: p.db.PgConn(), SearchPath: p.searchPath, Each: each}
	failed, err := r.Do(ctx, entries)
	if merging && err == nil {
		err = p.db.exec(ctx, "SET enable_mergejoin = off; SET enable_hashjoin = on")
	}
	return failed, err
}

// prove creates indexes and constraints. If new rows violate one, the table loses them again.
func (p *prover) prove(ctx context.Context) error {
	p.progress.step("indexes and constraints", "")
	if err := p.db.exec(ctx, "DROP SCHEMA foreshadow_seed CASCADE"); err != nil {
		return err
	}
	if err := p.indexer.finish(ctx, p.db); err != nil {
		return err
	}
	entries := slices.DeleteFunc(p.shape.post, func(e restore.Entry) bool { return p.indexer.made[e] })
	for {
		failed, err := p.restore(ctx, "indexes and constraints", entries)
		if err != nil {
			return fmt.Errorf("create indexes and constraints: %w", err)
		}
		broken := false
		entries = nil
		for _, f := range failed {
			entries = append(entries, f.Entry)
			t, err := p.brokenByNew(ctx, f)
			if err != nil {
				return err
			}
			if t != nil {
				broken = true
				p.report.note(t, CheckNote, "not grown: its new rows would break %s (%s)", f.Title(), f.Reason())
				if err := p.takeBack(ctx, t); err != nil {
					return fmt.Errorf("take new rows of %s back: %w", t.label(), err)
				}
			}
		}
		if !broken {
			return p.accept(ctx, failed)
		}
	}
}

// owner is the table of which an entry makes an index or a check; nil for another one.
func (p *prover) owner(e restore.Entry) *table {
	if t := p.shape.owners[e.Name]; t != nil {
		return t
	}
	return p.shape.owners[e.Head()]
}

// byValues reports whether an error may be about a row: one that is too long for an index, or on which an expression or
// a function fails. Nothing is missing on this host then, and it has room.
func byValues(f restore.Failure) bool {
	var e *pgconn.PgError
	return errors.As(f.Err, &e) && !slices.Contains([]string{"0A", "42", "53", "57", "58", "XX"}, e.Code[:2])
}

// brokenByNew returns the table whose new rows may violate a constraint or break an index; nil if there are none or the
// source's rows do. On the primary these have the index.
func (p *prover) brokenByNew(ctx context.Context, f restore.Failure) (*table, error) {
	if t := p.owner(f.Entry); !f.Violation() && t != nil && t.grown && byValues(f) {
		return t, nil
	}
	schema, name := f.Table()
	place, ok := p.shape.loads[schema+"."+name]
	if !f.Violation() || !ok || !place.root.grown {
		return nil, nil
	}
	t := place.root
	for _, k := range t.fks {
		if k.name != f.Constraint() {
			continue
		}
		var own bool
		err := p.db.QueryRow(ctx, fmt.Sprintf("SELECT EXISTS (SELECT FROM %s c WHERE NOT %s AND %s)", t.from(),
			t.isNew("c"), k.orphan())).Scan(&own)
		if own || err != nil {
			return nil, err
		}
	}
	return t, nil
}

// isNew is the condition that a row of the table was added by growing.
func (t *table) isNew(row string) string {
	return fmt.Sprintf("%s.xmin::text::bigint >= %d", row, t.firstXID)
}

// orphan is the condition that row c references a missing row.
func (f *foreignKey) orphan() string {
	return fmt.Sprintf("%s IS NOT NULL%s AND NOT EXISTS (SELECT FROM %s p WHERE %s)", f.row("c"), f.tagged("c"),
		f.parent.from(), f.on("p", "c"))
}

// takeBack deletes the new rows of a table and new rows that reference them.
func (p *prover) takeBack(ctx context.Context, t *table) error {
	if err := p.db.exec(ctx, fmt.Sprintf("DELETE FROM %s c WHERE %s", t.from(), t.isNew("c"))); err != nil {
		return err
	}
	t.grown = false
	for waiting := []*table{t}; len(waiting) > 0; waiting = waiting[1:] {
		for _, child := range p.shape.tables {
			for _, f := range child.fks {
				if f.parent != waiting[0] || !child.grown {
					continue
				}
				tag, err := p.db.Exec(ctx, fmt.Sprintf("DELETE FROM %s c WHERE %s AND %s", child.from(),
					child.isNew("c"), f.orphan()))
				if err != nil {
					return err
				}
				if tag.RowsAffected() > 0 {
					waiting = append(waiting, child)
				}
			}
		}
	}
	return nil
}

// row is the row of a foreign key's columns. It IS NOT NULL if the key references something.
func (f *foreignKey) row(table string) string {
	parts := make([]string, len(f.columns))
	for i, c := range f.columns {
		parts[i] = table + "." + quote(c)
	}
	return "ROW(" + strings.Join(parts, ", ") + ")"
}

// accept notes the constraints that the source's own rows violate. Foreign keys and checks then apply to later writes
// only.
func (p *prover) accept(ctx context.Context, failed []restore.Failure) error {
	var rest []restore.Entry // also what belongs to a constraint that now exists
	for _, f := range failed {
		definition, _, ok := strings.Cut(f.SQL, ";\n")
		if ok && strings.HasSuffix(f.Kind, "CONSTRAINT") && p.db.exec(ctx, definition+" NOT VALID") == nil {
			p.report.Note(f.Title(), "not validated: "+f.Reason())
			continue
		}
		rest = append(rest, f.Entry)
	}
	failed, err := p.restore(ctx, "indexes and constraints", rest)
	for _, f := range failed {
		if t := p.owner(f.Entry); t != nil {
			p.report.note(t, CheckNote, "%s is missing: %s", f.Title(), f.Reason())
			continue
		}
		n := f.Note()
		p.report.Note(n.Object, n.Text)
	}
	return err
}

//go:embed sql/views.sql
var viewsSQL string

// refresh fills the materialized views in the order of their dependencies.
func (p *prover) refresh(ctx context.Context) error {
	var entries []restore.Entry
	var name string
	if err := each(ctx, p.db.Conn, viewsSQL, []any{&name}, func() {
		entries = append(entries,
			restore.Entry{Name: name, Kind: "MATERIALIZED VIEW DATA", SQL: "REFRESH MATERIALIZED VIEW " + name})
	}); err != nil {
		return err
	}
	failed, err := p.restore(ctx, "materialized views", entries)
	for _, f := range failed {
		p.report.Note(f.Name, "not filled: "+f.Reason())
	}
	return err
}
