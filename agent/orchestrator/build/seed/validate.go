package seed

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/postgres/restore"
)

// validator creates the indexes, constraints and triggers, which validates the rows. New rows that cause a violation are
// deleted.
type validator struct {
	db         *session
	searchPath string
	shape      *shape
	report     *Report
	progress   *progress
	indexer    *indexer
	deferred   map[restore.Entry]excludedObject // see deferExcluded
}

// deferChecks drops the check constraints that call user-defined functions, which may read tables that are still empty.
// They are recreated with the indexes.
func (p *validator) deferChecks(ctx context.Context) error {
	var label, table, name, definition string
	var drop strings.Builder
	if err := each(ctx, p.db.Conn, sqlFile("checks"), []any{&label, &table, &name, &definition}, func() {
		fmt.Fprintf(&drop, "ALTER TABLE %s DROP CONSTRAINT %s;", table, name)
		e := restore.Entry{Name: table + " " + name, Kind: "CHECK CONSTRAINT",
			SQL: fmt.Sprintf("ALTER TABLE %s ADD CONSTRAINT %s %s;\n", table, name, definition)}
		p.shape.post, p.shape.owners[e.Name] = append(p.shape.post, e), p.shape.loads[label].root
	}); err != nil {
		return err
	}
	return p.db.exec(ctx, drop.String())
}

// start must be called before the first new row is inserted.
func (p *validator) start(ctx context.Context) error {
	p.indexer.start(ctx, p.db.partner)
	first, err := p.db.nextXID(ctx)
	for _, t := range p.shape.tables {
		t.firstXID = first
	}
	return err
}

func (p *validator) restore(ctx context.Context, phase string, entries []restore.Entry) ([]restore.Failure, error) {
	rows, ordered := map[string]int64{}, map[string]bool{} // by foreign key: rows to validate, and whether it is indexed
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
		if merging != ordered[before] { // a merge join of two indexes is five times faster than a hash join
			merging = !merging
			_ = p.db.execf(ctx, "SET enable_mergejoin = %t; SET enable_hashjoin = %t", merging, !merging)
		}
	}

	r := restore.Run{Conn: p.db.admin.PgConn(), Ordinary: p.db.PgConn(), SearchPath: p.searchPath, Each: each}
	failed, err := r.Do(ctx, entries)
	if merging && err == nil {
		err = p.db.exec(ctx, "SET enable_mergejoin = off; SET enable_hashjoin = on")
	}
	return failed, err
}

// validate creates indexes and constraints. If a table's new rows violate one, they are deleted.
func (p *validator) validate(ctx context.Context) error {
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
				if err := p.deleteNewRows(ctx, t); err != nil {
					return fmt.Errorf("take new rows of %s back: %w", t.label(), err)
				}
			}
		}
		if !broken {
			return p.accept(ctx, failed)
		}
	}
}

// owner returns the table of an index or check constraint entry, or nil for other entries.
func (p *validator) owner(e restore.Entry) *table {
	return cmp.Or(p.shape.owners[e.Name], p.shape.owners[e.Head()])
}

// causedByRow reports whether a failure may be caused by a row, for example one that is too long for an index or makes a
// function fail. It excludes missing features and resource errors.
func causedByRow(err error) bool {
	return serverError(err) != nil && !hasState(err, "0A", "42", "53", "57", "58", "XX")
}

// brokenByNew returns the table whose new rows may have caused a failure. It returns nil if the table has no new rows
// or the source's rows are at fault. Source rows cannot break an index, because the primary has it.
func (p *validator) brokenByNew(ctx context.Context, f restore.Failure) (*table, error) {
	if _, excluded := p.exclusionOf(f.Entry); excluded {
		return nil, nil
	}
	if t := p.owner(f.Entry); !f.Violation() && t != nil && t.grown && causedByRow(f.Err) {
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
		err := p.db.scan(ctx, &own, "SELECT EXISTS (SELECT FROM %s c WHERE NOT %s AND %s)", t.from(), t.isNew("c"),
			k.orphan())
		if own || err != nil {
			return nil, err
		}
	}
	return t, nil
}

func (t *table) isNew(row string) string {
	return fmt.Sprintf("%s.xmin::text::bigint >= %d", row, t.firstXID)
}

// orphan returns an SQL condition that matches rows c whose parent is missing.
func (f *foreignKey) orphan() string {
	return fmt.Sprintf("%s IS NOT NULL%s AND NOT EXISTS (SELECT FROM %s p WHERE %s)", f.row("c"), f.tagged("c"),
		f.parent.from(), f.on("p", "c"))
}

// deleteNewRows deletes the new rows of a table and new rows that reference them.
func (p *validator) deleteNewRows(ctx context.Context, t *table) error {
	if err := p.db.execf(ctx, "DELETE FROM %s c WHERE %s", t.from(), t.isNew("c")); err != nil {
		return err
	}
	t.grown = false
	for waiting := []*table{t}; len(waiting) > 0; waiting = waiting[1:] {
		for child, f := range p.shape.referencesTo(waiting[0]) {
			if !child.grown {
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
	return nil
}

// row returns a ROW expression of the foreign key's columns. It IS NOT NULL if the key references a row.
func (f *foreignKey) row(table string) string {
	return "ROW(" + columnList(table, f.columns) + ")"
}

// accept reports the constraints that the source's rows violate. Such foreign keys and check constraints are created as
// NOT VALID.
func (p *validator) accept(ctx context.Context, failed []restore.Failure) error {
	var rest []restore.Entry // includes entries that depend on those constraints
	for _, f := range failed {
		definition, _, ok := strings.Cut(f.SQL, ";\n")
		if ok && strings.HasSuffix(f.Kind, "CONSTRAINT") && p.db.exec(ctx, definition+" NOT VALID") == nil {
			if !p.reportExcluded(f, "not validated") {
				p.report.Note(f.Title(), "not validated: "+f.Reason())
			}
			continue
		}
		rest = append(rest, f.Entry)
	}
	failed, err := p.restore(ctx, "indexes and constraints", rest)
	for _, f := range failed {
		if p.reportExcluded(f, "missing") {
			continue
		}
		if t := p.owner(f.Entry); t != nil {
			p.report.note(t, CheckNote, "%s is missing: %s", f.Title(), f.Reason())
			continue
		}
		n := f.Note()
		p.report.Note(n.Object, n.Text)
	}
	return err
}

func (p *validator) refresh(ctx context.Context) error {
	var entries []restore.Entry
	var name string
	if err := each(ctx, p.db.Conn, sqlFile("views"), []any{&name}, func() {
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
