package seed

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/restore"
)

// validator creates the indexes, constraints and triggers, which validates the rows. New rows that cause a violation are
// deleted.
type validator struct {
	db         *dataset.Session
	searchPath string
	schema     *dataset.Schema
	indexer    *indexer
	deferred   map[restore.Entry]dataset.ExcludedObject // see deferExcluded
}

// deferChecks drops the check constraints that call user-defined functions, which may read tables that are still empty.
// They are recreated with the indexes.
func (p *validator) deferChecks(ctx context.Context) error {
	var label, table, name, definition string
	var drop strings.Builder
	if err := p.db.EachRow(ctx, sqlFile("checks"), []any{&label, &table, &name, &definition}, func() {
		fmt.Fprintf(&drop, "ALTER TABLE %s DROP CONSTRAINT %s;", table, name)
		e := restore.Entry{Name: table + " " + name, Kind: "CHECK CONSTRAINT",
			SQL: fmt.Sprintf("ALTER TABLE %s ADD CONSTRAINT %s %s;\n", table, name, definition)}
		p.schema.Post = append(p.schema.Post, e)
		p.schema.Owners[e.Name] = p.schema.Relations[label].Root
	}); err != nil {
		return err
	}
	return p.db.Run(ctx, drop.String())
}

// start must be called before the first new row is inserted.
func (p *validator) start(ctx context.Context) error {
	first, err := p.db.NextXID(ctx)
	for _, t := range p.schema.Tables {
		t.FirstXID = first
	}
	return err
}

func (p *validator) restore(ctx context.Context, phase string, entries []restore.Entry) ([]restore.Failure, error) {
	each := func(e restore.Entry) { p.db.Progress.Step(phase, e.Title()) }
	r := restore.Run{Conn: p.db.Admin.PgConn(), Ordinary: p.db.PgConn(), SearchPath: p.searchPath, Each: each}
	return r.Do(ctx, entries)
}

// validate creates indexes and constraints. If a table's new rows violate one, they are deleted.
func (p *validator) validate(ctx context.Context) error {
	p.db.Progress.Step(indexPhase, "")
	if err := p.db.DropSupport(ctx, nil); err != nil {
		return err
	}
	if err := p.db.Run(ctx, "DROP SCHEMA foreshadow_seed CASCADE"); err != nil {
		return err
	}
	hasExcluded := func(t *dataset.Table) bool { return t.HasExcluded }
	if err := p.db.RunJobs(ctx, append(p.indexer.indexJobs(hasExcluded), p.indexer.foreignKeyJobs()...)); err != nil {
		return err
	}

	entries := slices.DeleteFunc(p.schema.Post, func(e restore.Entry) bool { return p.indexer.made[e] })
	for {
		failed, err := p.restore(ctx, indexPhase, entries)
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
				p.db.Notef(t, "not grown: its new rows would break %s (%s)", f.Title(), f.Reason())
				if err := p.deleteNewRows(ctx, t); err != nil {
					return fmt.Errorf("take new rows of %s back: %w", t.Label(), err)
				}
			}
		}
		if !broken {
			return p.accept(ctx, failed)
		}
	}
}

// owner returns the table of an index or check constraint entry, or nil for other entries.
func (p *validator) owner(e restore.Entry) *dataset.Table {
	return cmp.Or(p.schema.Owners[e.Name], p.schema.Owners[e.Head()])
}

// brokenByNew returns the table whose new rows may have caused a failure. It returns nil if the table has no new rows
// or the source's rows are at fault. Source rows cannot break an index, because the primary has it.
func (p *validator) brokenByNew(ctx context.Context, f restore.Failure) (*dataset.Table, error) {
	if _, excluded := p.exclusionOf(f.Entry); excluded {
		return nil, nil
	}
	if t := p.owner(f.Entry); !f.Violation() && t != nil && t.Grown && dataset.CausedByRow(f.Err) {
		return t, nil
	}

	schema, name := f.Table()
	place, ok := p.schema.Relations[schema+"."+name]
	if !f.Violation() || !ok || !place.Root.Grown {
		return nil, nil
	}

	t := place.Root
	for _, k := range t.ForeignKeys {
		if k.Name != f.Constraint() {
			continue
		}
		var own bool
		err := p.db.Scanf(ctx, &own, "SELECT EXISTS (SELECT FROM %s c WHERE NOT %s AND %s)", t, t.IsNew("c"), k.Orphan())
		if own || err != nil {
			return nil, err
		}
	}
	return t, nil
}

// deleteNewRows deletes the new rows of a table and new rows that reference them.
func (p *validator) deleteNewRows(ctx context.Context, t *dataset.Table) error {
	if err := p.db.Runf(ctx, "DELETE FROM %s c WHERE %s", t, t.IsNew("c")); err != nil {
		return err
	}

	t.Grown = false
	for waiting := []*dataset.Table{t}; len(waiting) > 0; waiting = waiting[1:] {
		for child, f := range p.schema.ReferencesTo(waiting[0]) {
			if !child.Grown {
				continue
			}
			tag, err := p.db.Exec(ctx, fmt.Sprintf("DELETE FROM %s c WHERE %s AND %s", child, child.IsNew("c"), f.Orphan()))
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

// accept reports the constraints that the source's rows violate. Such foreign keys and check constraints are created as
// NOT VALID.
func (p *validator) accept(ctx context.Context, failed []restore.Failure) error {
	var rest []restore.Entry // includes entries that depend on those constraints
	for _, f := range failed {
		definition, _, ok := strings.Cut(f.SQL, ";\n")
		if ok && strings.HasSuffix(f.Kind, "CONSTRAINT") && p.db.Run(ctx, definition+" NOT VALID") == nil {
			if !p.reportExcluded(f, "not validated") {
				p.db.Report.Note(f.Title(), "not validated: "+f.Reason())
			}
			continue
		}
		rest = append(rest, f.Entry)
	}

	failed, err := p.restore(ctx, indexPhase, rest)
	for _, f := range failed {
		missing := difference.Difference{Kind: difference.Omitted, Object: f.Title(), Detail: "could not be created"}
		if t := p.owner(f.Entry); t != nil {
			missing.Table = t.Label()
		}
		p.db.Report.Differ(missing)

		if p.reportExcluded(f, "missing") {
			continue
		}
		if t := p.owner(f.Entry); t != nil {
			p.db.Notef(t, "%s is missing: %s", f.Title(), f.Reason())
			continue
		}
		n := f.Note()
		p.db.Report.Note(n.Object, n.Text)
	}
	return err
}

func (p *validator) refresh(ctx context.Context) error {
	var entries []restore.Entry
	var name string
	if err := p.db.EachRow(ctx, sqlFile("views"), []any{&name}, func() {
		entries = append(entries,
			restore.Entry{Name: name, Kind: "MATERIALIZED VIEW DATA", SQL: "REFRESH MATERIALIZED VIEW " + name})
	}); err != nil {
		return err
	}
	failed, err := p.restore(ctx, "materialized views", entries)
	for _, f := range failed {
		p.db.Report.Note(f.Name, "not filled: "+f.Reason())
	}
	return err
}
