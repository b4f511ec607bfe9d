package seed

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/shadow/change"
)

// excludedObject is a row of excluded.sql.
type excludedObject struct {
	OID           uint32 // in the instance
	Number        int32
	Table, Column string
	Empty         bool
	Inherited     bool // it is excluded only in some partitions or children
	Identity      bool
}

func (e excludedObject) String() string { return strings.TrimSuffix(e.Table+"."+e.Column, ".") }

// omitExcluded reports what source.exclude keeps out of the instance, and skips the tables that must stay empty.
func omitExcluded(ctx context.Context, o *Options, report *Report) error {
	if len(o.Excluded) == 0 {
		return nil
	}
	conn, err := o.Server.Connect(ctx, o.Database)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	if _, err := conn.Exec(ctx, "SET search_path = pg_catalog, pg_temp"); err != nil {
		return err
	}

	argument, err := json.Marshal(o.Excluded)
	if err != nil {
		return err
	}
	if report.excluded, err = catalog.Rows[excludedObject](ctx, conn, sqlFile("excluded"), string(argument)); err != nil {
		return fmt.Errorf("find the excluded objects: %w", err)
	}

	for _, e := range report.excluded {
		note := "source.exclude excludes column " + e.Column
		if e.Column == "" {
			note = "source.exclude excludes rows"
		}
		if e.Empty {
			note = "empty: " + note
			o.Relations = filter(o.Relations, func(r change.Relation) bool { return r.Schema+"."+r.Name != e.Table })
		} else if e.Column != "" {
			note += ", which has its default, NULL or placeholders here"
		}
		report.Omit(e.Table, note)
	}
	return nil
}

// deferExcluded drops the constraints that need the values of excluded columns. They are recreated before the indexes.
func (p *validator) deferExcluded(ctx context.Context) error {
	if len(p.report.excluded) == 0 {
		return nil
	}
	var tables []uint32
	var columns []int32
	for _, e := range p.report.excluded {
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
	p.deferred = map[restore.Entry]excludedObject{}
	for _, c := range constraints {
		cause := p.report.excluded[c.Position-1]
		if err := p.db.exec(ctx, c.Drop); err != nil {
			return fmt.Errorf("defer constraint %s of excluded column %s: %w", c.Name, cause, err)
		}
		entry := restore.Entry{Name: c.Name, Kind: "CONSTRAINT", SQL: c.Add + ";\n"}
		entries = append(entries, entry)
		p.deferred[entry] = cause
	}
	p.shape.post = append(entries, p.shape.post...)
	return nil
}

// exclusionOf returns an excluded table or column that an index or constraint depends on.
func (p *validator) exclusionOf(entry restore.Entry) (excludedObject, bool) {
	if cause, ok := p.deferred[entry]; ok {
		return cause, true
	}
	for _, side := range slices.Backward(strings.Split(entry.SQL, ") REFERENCES ")) {
		names := namesIn(side)
		path := "." + strings.Join(names, ".") + "."
		for _, e := range p.report.excluded {
			if strings.Contains(path, "."+e.Table+".") && (e.Empty || slices.Contains(names, e.Column)) {
				return e, true
			}
		}
	}
	return excludedObject{}, false
}

// reportExcluded reports the outcome of a failure if an exclusion explains it, and returns whether it did.
func (p *validator) reportExcluded(f restore.Failure, outcome string) bool {
	cause, ok := p.exclusionOf(f.Entry)
	if ok {
		p.report.Note(cause.Table, fmt.Sprintf("%s is %s, because source.exclude excludes %s and no placeholder satisfies it: %s",
			f.Title(), outcome, cause, f.Reason()))
		p.report.omitted = slices.Insert(p.report.omitted, 0, fmt.Sprintf("%s (source.exclude excludes %s)", f.Title(), cause))
	}
	return ok
}
