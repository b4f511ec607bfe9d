package seed

import (
	"context"
	"encoding/json"
	"fmt"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/shadow/change"
)

// excludedObject is a row of excluded.sql.
type excludedObject struct {
	OID           uint32 // in the instance
	Number        int32
	Table, Column string
	Empty         bool
	SQL           string
}

// omitExcluded reports what source.exclude keeps out of the instance, and lets the remaining values be loaded.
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
		}
		if e.SQL != "" {
			note += ", which allows NULL here"
			if _, err := conn.Exec(ctx, e.SQL); err != nil {
				return fmt.Errorf("allow NULL in excluded column %s.%s: %w", e.Table, e.Column, err)
			}
		}
		report.Omit(e.Table, note)
	}
	return nil
}
