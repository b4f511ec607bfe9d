package builder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/objects"
	"foreshadow/agent/orchestrator/builder/seed"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
)

const maxReloadedRows = 10_000

// findChangedRows finds the tables that deployments have created or written. It fails if one cannot be loaded again.
func (u *update) findChangedRows(ctx context.Context) error {
	migrated, err := u.primary.store.Migrated(ctx, u.Built.LSN, slices.Collect(maps.Keys(u.Schema.Ledgers)))
	if err != nil {
		return err
	}

	for _, o := range u.target { // tables precede columns
		id, _ := objects.IDOf(o.Signature)
		old, existed := u.previous[id]
		changed := false
		switch {
		case u.reloaded[o.OID]:
		case o.Kind == "table":
			wasWritten := slices.Contains(migrated, o.Table) || slices.Contains(migrated, old.Table)
			hasGrown := u.Outgrown.On(old.Table) != nil
			changed = !existed || wasWritten || hasGrown || u.Schema.Ledgers[o.Table] != u.Built.Ledgers[o.Table]
		case o.Kind == "column":
			key := columnKey(o)
			share, isMeasured := u.Schema.Filled[key]
			changed = !existed && !isMeasured || backfill(u.Built.Filled[key], share) != ""
		}

		if changed {
			if err := u.checkReload(ctx, o); err != nil {
				return fmt.Errorf("the rows of %s have changed, and %w", o.Table, err)
			}
			u.reloaded[o.OID] = true
		}
	}

	// The other tables keep their rows, so a slow backfill adds up over several updates.
	for _, o := range u.target {
		if key := columnKey(o); !u.reloaded[o.OID] && u.Schema.Filled[key] > 0 {
			u.Schema.Filled[key] = u.Built.Filled[key]
		}
	}
	return nil
}

// checkReload returns why the primary's rows cannot replace those of an object's table.
func (u *update) checkReload(ctx context.Context, o catalog.Object) error {
	if slices.ContainsFunc(u.primary.excluded, func(e history.Exclusion) bool { return e.OID == o.OID }) {
		return errors.New("source.exclude applies to it")
	}
	count, err := u.primary.store.Count(ctx, o.OID, u.Schema.LSN)
	switch {
	case err != nil || u.Schema.Ledgers[o.Table] != "":
		return err
	case count > maxReloadedRows || count > seed.SmallTable && u.isSampled(o):
		return errors.New("the table is too large to copy")
	case count > 0 && u.Config.Backdating() != 0:
		return errors.New("the instance's times are shifted")
	case u.Config.Horizon.IsZero():
		return nil
	case count > seed.SmallTable && u.Outgrown.On(o.Table) != nil:
		return errors.New("the table must grow until the horizon")
	}

	for _, old := range u.previous {
		if old.Kind != "table" || old.OID != o.OID && old.Table != o.Table {
			continue
		}
		var own int64
		if err := u.filler.QueryRow(ctx, "SELECT count(*) FROM "+old.Name).Scan(&own); err != nil {
			return err
		}
		if own > count {
			return errors.New("the table may have generated rows")
		}
	}
	return nil
}

// load copies the primary's rows into an object's table, which is empty.
func (u *update) load(ctx context.Context, o catalog.Object) error {
	relation := change.Relation{OID: o.OID, Schema: strings.TrimSuffix(o.Table, "."+o.RelationName), Name: o.RelationName}
	store := maskStore(u.masker, u.primary.store, []change.Relation{relation})
	columns, lines, err := readTable(ctx, store, o.OID, u.Schema.LSN)
	u.Loaded[o.Table] = int64(len(lines))
	if err != nil || len(lines) == 0 {
		return err
	}

	// Nothing joins a migration history, so it may be masked with a new key.
	isMasked := func(column string) bool { return u.masker != nil && u.masker.Masked(o.Table, column) }
	if u.Schema.Ledgers[o.Table] == "" && slices.ContainsFunc(columns, isMasked) {
		return errors.New("its masked values would not match those of other tables")
	}

	_, err = u.filler.PgConn().CopyFrom(ctx, strings.NewReader(strings.Join(lines, "")),
		fmt.Sprintf("COPY %s (%s) FROM STDIN", o.Relation, quote.List(columns, quote.Ident)))
	return err
}
