package release

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"
	"strings"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/sql/quote"
)

// followedRows is about the number of rows of each table whose values a round trip compares. All rows are counted.
const followedRows = 20_000

// roundTrip follows the rows of some tables through a migration, some writes and a rollback. It holds only hashes of their
// values, and needs no unchanged copy.
type roundTrip struct {
	tables []*followedTable
	seed   maphash.Seed
}

type followedTable struct {
	tableState     // before the migration
	share      int // one in so many keys is followed

	original, migrated tableCensus
	added              int64 // the number of rows that the writes have added
}

// tableCensus holds the number of a table's rows, and some of these by the hashes of their keys. Each has a hash for each of
// the original columns, which is 0 for NULL and for a missing column. rows is nil if the table lacks its original key.
type tableCensus struct {
	count int64
	rows  map[uint64][]uint64
}

// beginRoundTrip reads the tables that the migration or its rollback may change. It must follow describeBefore.
func beginRoundTrip(ctx context.Context, t *measurement) error {
	script := facts.Parse(t.Script+"\n;\n"+t.options.rollback, t.Schema.Routines())
	named := t.Owners.WithTables(difference.NamesIn(t.Script, t.options.rollback))
	isSpare := map[uint32]bool{}
	if t.Kind == judge.Command || script.IsOpaque || t.Schema.WritesMaySpread(script) {
		isSpare = smallestTables(ctx, t.candidate)
	}

	trip := &roundTrip{seed: maphash.MakeSeed()}
	for _, table := range t.losses.before {
		if table.belongsToTool() || !named[table.Name] && !isSpare[table.OID] {
			continue
		}
		t.step("rows before the migration", int64(len(trip.tables)), 0, "tables")
		estimate, err := rehearsal.OwnerRows[struct{ Rows int64 }](ctx, t.candidate, estimateSQL, table.Members)
		if err != nil {
			return err
		}

		followed := &followedTable{tableState: table, share: 1 + int(estimate[0].Rows/followedRows)}
		if followed.original, err = trip.readCensus(ctx, t, followed, table); err != nil {
			return err
		}
		trip.tables = append(trip.tables, followed)
	}
	t.roundTrip = trip
	return nil
}

// readCensus reads what a table has become. current is the zero value if it no longer exists.
func (r *roundTrip) readCensus(ctx context.Context, t *measurement, table *followedTable, current tableState) (c tableCensus, _ error) {
	if current.OID == 0 {
		return c, nil
	}

	columns, err := rehearsal.OwnerRows[finalColumn](ctx, t.candidate, sqlFile("final_columns"), current.OID)
	if err != nil {
		return c, err
	}

	var key, values []string
	hasKey := slices.ContainsFunc(table.Columns, func(column columnState) bool { return column.Key })
	for _, old := range table.Columns {
		value := "NULL"
		name := currentName(table.tableState, old, current)
		if i := slices.IndexFunc(columns, func(c finalColumn) bool { return c.Name == name }); i >= 0 {
			columns[i].IsTime = columns[i].IsTime && !old.Key
			value = columns[i].value()
		}
		values = append(values, value)
		if old.Key {
			key = append(key, value)
			hasKey = hasKey && value != "NULL"
		}
	}

	scan, err := openScan(ctx, t.candidate, current, func(relation string) string {
		if !hasKey {
			return "SELECT count(*) FROM " + relation
		}
		return quote.Fill(censusSQL, quote.Fields{"table": relation, "share": strconv.Itoa(table.share),
			"key": strings.Join(key, ", "), "values": strings.Join(values, ", ")})
	})
	if err != nil {
		return c, err
	}
	defer scan.conn.Close(ctx)

	if row := scan.next(); row != nil {
		c.count, _ = strconv.ParseInt(string(row[0]), 10, 64) // the result of count
	}
	if hasKey {
		c.rows = map[uint64][]uint64{}
	}
	for row := scan.next(); row != nil; row = scan.next() {
		hashes := make([]uint64, len(row))
		for i, value := range row {
			if value != nil {
				hashes[i] = maphash.Bytes(r.seed, value)
			}
		}
		c.rows[hashes[0]] = hashes[1:]
	}
	if err := scan.results.Close(); err != nil {
		return c, fmt.Errorf("read the rows of %s: %w", current.Name, err)
	}
	return c, nil
}

const estimateSQL = `SELECT coalesce(sum(greatest(reltuples, 0)), 0)::bigint FROM pg_class WHERE oid = ANY ($1) AND relkind = 'r'`

const censusSQL = `SELECT count(*) FROM {table};
	SELECT ROW({key})::text, {values} FROM {table} WHERE hashtext(ROW({key})::text) % {share} = 0`

// currentName returns the name that a column has now, or "".
func currentName(table tableState, column columnState, current tableState) string {
	for _, isSame := range []func(columnState) bool{
		func(c columnState) bool { return c.Name == column.Name },
		func(c columnState) bool { return c.Number == column.Number && current.OID == table.OID },
	} {
		if i := slices.IndexFunc(current.Columns, isSame); i >= 0 {
			return current.Columns[i].Name
		}
	}
	return ""
}

func (r *roundTrip) readAll(ctx context.Context, t *measurement) (all []tableCensus, _ error) {
	current, err := readTableStates(ctx, t.candidate)
	if err != nil {
		return nil, err
	}
	for i, table := range r.tables {
		t.step("rows for the rollback", int64(i), int64(len(r.tables)), "tables")
		census, err := r.readCensus(ctx, t, table, table.findIn(current))
		if err != nil {
			return nil, err
		}
		all = append(all, census)
	}
	return all, nil
}

// readMigrated must follow the migration, and precede all writes that are committed before the rollback.
func (r *roundTrip) readMigrated(ctx context.Context, t *measurement) error {
	all, err := r.readAll(ctx, t)
	for i, census := range all {
		r.tables[i].migrated = census
	}
	return err
}

// accountForWrites counts the rows that were added since readMigrated, and stops following those that were changed.
func (r *roundTrip) accountForWrites(ctx context.Context, t *measurement) error {
	all, err := r.readAll(ctx, t)
	for i, written := range all {
		table := r.tables[i]
		table.added = written.count - table.migrated.count
		hasOtherKeys := table.migrated.count >= table.original.count // unless the migration has deleted a missing row
		for key := range table.original.rows {
			row := table.migrated.rows[key]
			if row == nil && hasOtherKeys || !slices.Equal(row, written.rows[key]) {
				delete(table.original.rows, key)
			}
		}
	}
	return err
}

// findLosses compares the tables after the rollback with the original ones. The catalogs show missing tables and columns.
func (r *roundTrip) findLosses(ctx context.Context, t *measurement) (losses []judge.RollbackLoss, _ error) {
	all, err := r.readAll(ctx, t)
	if err != nil {
		return nil, err
	}

	now := maphash.String(r.seed, "now") // see finalColumn.value
	for i, table := range r.tables {
		final := all[i]
		loss := judge.RollbackLoss{Schema: table.Schema, Table: table.Name, Values: map[string]int64{},
			Rows: table.original.count + table.added - final.count, AddedRows: table.added}
		var missing int64
		for key, old := range table.original.rows {
			row := final.rows[key]
			if row == nil {
				missing++
				continue
			}
			loss.Compared++
			for n, column := range table.Columns {
				// A trigger or the application notes the time of each change of a row.
				isTouched := row[n] == now && table.migrated.rows[key] != nil && table.migrated.rows[key][n] != 0
				if old[n] != 0 && old[n] != row[n] && !isTouched {
					loss.Values[column.Name]++
				}
			}
		}
		if final.rows != nil { // other rows can have taken their place
			loss.Rows = max(loss.Rows, missing)
		}

		if loss.Rows > 0 || len(loss.Values) > 0 {
			losses = append(losses, loss)
		}
	}
	return losses, nil
}
