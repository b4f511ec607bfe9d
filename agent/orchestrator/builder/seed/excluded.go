package seed

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/placeholder"
	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/shadow/change"
)

// omitExcluded reports what source.exclude keeps out of the instance, and skips the tables that must stay empty.
func omitExcluded(ctx context.Context, o *Options, report *fidelity.Report) ([]dataset.ExcludedObject, error) {
	if len(o.Excluded) == 0 {
		return nil, nil
	}

	conn, err := o.Server.Connect(ctx, o.Database)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	if _, err := conn.Exec(ctx, "SET search_path = pg_catalog, pg_temp"); err != nil {
		return nil, err
	}

	argument, err := json.Marshal(o.Excluded)
	if err != nil {
		return nil, err
	}

	excluded, err := catalog.Rows[dataset.ExcludedObject](ctx, conn, sqlFile("excluded"), string(argument))
	if err != nil {
		return nil, fmt.Errorf("find the excluded objects: %w", err)
	}

	for _, e := range excluded {
		note := "source.exclude excludes column " + e.Column
		if e.Column == "" {
			note = "source.exclude excludes rows"
		}
		if e.Empty {
			note = "empty: " + note
			o.Relations = dataset.Filter(o.Relations, func(r change.Relation) bool { return r.Schema+"."+r.Name != e.Table })
		} else if e.Column != "" {
			note += ", which has its default, NULL or placeholders here"
		}

		d := difference.Difference{Kind: difference.Excluded, Table: e.Table, Detail: "is excluded by source.exclude"}
		if !e.Empty {
			d.Column = e.Column
		}
		report.OmitAs(d, e.Table, note)
	}
	return excluded, nil
}

// deferExcluded drops the constraints that need the values of excluded columns. They are recreated before the indexes.
func (p *validator) deferExcluded(ctx context.Context) error {
	if len(p.schema.Excluded) == 0 {
		return nil
	}

	var tables []uint32
	var columns []int32
	for _, e := range p.schema.Excluded {
		tables = append(tables, e.OID)
		columns = append(columns, e.Number)
	}

	constraints, err := catalog.Rows[struct {
		Position        int64
		Name, Drop, Add string
	}](ctx, p.db.Conn, sqlFile("excluded_constraints"), tables, columns)
	if err != nil {
		return fmt.Errorf("find the constraints of excluded columns: %w", err)
	}

	var entries []restore.Entry
	p.deferred = map[restore.Entry]dataset.ExcludedObject{}
	for _, c := range constraints {
		cause := p.schema.Excluded[c.Position-1]
		if err := p.db.Run(ctx, c.Drop); err != nil {
			return fmt.Errorf("defer constraint %s of excluded column %s: %w", c.Name, cause, err)
		}
		entry := restore.Entry{Name: c.Name, Kind: "CONSTRAINT", SQL: c.Add + ";\n"}
		entries = append(entries, entry)
		p.deferred[entry] = cause
	}
	p.schema.Post = append(entries, p.schema.Post...)
	return nil
}

// exclusionOf returns an excluded table or column that an index or constraint depends on.
func (p *validator) exclusionOf(entry restore.Entry) (dataset.ExcludedObject, bool) {
	if cause, ok := p.deferred[entry]; ok {
		return cause, true
	}
	for _, side := range slices.Backward(strings.Split(entry.SQL, ") REFERENCES ")) {
		names := placeholder.NamesIn(side)
		path := "." + strings.Join(names, ".") + "."
		for _, e := range p.schema.Excluded {
			if strings.Contains(path, "."+e.Table+".") && (e.Empty || slices.Contains(names, e.Column)) {
				return e, true
			}
		}
	}
	return dataset.ExcludedObject{}, false
}

// reportExcluded reports the outcome of a failure if an exclusion explains it, and returns whether it did.
func (p *validator) reportExcluded(f restore.Failure, outcome string) bool {
	cause, ok := p.exclusionOf(f.Entry)
	if ok {
		p.db.Report.Note(cause.Table, fmt.Sprintf(
			"%s is %s, because source.exclude excludes %s and no placeholder satisfies it: %s",
			f.Title(), outcome, cause, f.Reason()))
		p.db.Report.OmitFirst(fmt.Sprintf("%s (source.exclude excludes %s)", f.Title(), cause))
	}
	return ok
}

// restrictSubstitutes keeps a missing type or value from revealing rows; see restrict_substitutes.sql.
func (f *finisher) restrictSubstitutes(ctx context.Context) error {
	var tables []uint32
	var columns []int32
	for _, e := range f.schema.Excluded {
		if e.Empty {
			e.Number = 0
		}
		tables = append(tables, e.OID)
		columns = append(columns, e.Number)
	}

	cause := "a type that this host lacks"
	if len(tables) > 0 {
		cause = "excluded values, or on " + cause
	}

	all, err := catalog.Rows[struct{ Object, Effect, SQL string }](ctx, f.db.Admin, sqlFile("restrict_substitutes"),
		tables, columns)
	if err != nil {
		return err
	}

	for _, restriction := range all {
		if _, err := f.db.Admin.Exec(ctx, restriction.SQL); err != nil {
			return err
		}
		f.db.Report.Omit(restriction.Object, restriction.Effect+", because it depends on "+cause)
	}
	return nil
}
