package seed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/quote"
)

// finisher completes the database after its constraints are validated, and compares it with the source and the
// projection.
type finisher struct {
	db       *session
	opts     Options
	tables   []*table
	report   *Report
	progress *progress
	storage  *storage
}

func (f *finisher) finish(ctx context.Context) error {
	f.progress.step("statistics", "")
	if err := f.analyze(ctx); err != nil {
		return err
	}
	f.progress.done.Store(f.progress.total.Load())
	if _, err := f.db.admin.Exec(ctx, "SET search_path = pg_catalog"); err != nil { // so that names are schema-qualified
		return err
	}
	if err := f.setSequences(ctx); err != nil {
		return fmt.Errorf("set sequences: %w", err)
	}
	if err := f.restrictSubstitutes(ctx); err != nil {
		return fmt.Errorf("restrict what depends on a missing type: %w", err)
	}
	if err := f.check(ctx); err != nil {
		return err
	}
	if err := f.storage.finish(ctx); err != nil {
		return err
	}
	return f.scaleStatistics(ctx)
}

// analyze vacuums and analyzes tables and materialized views. The catalogs are left to autovacuum.
func (f *finisher) analyze(ctx context.Context) error {
	var tables []string // largest first
	var path string     // index functions may depend on it
	if err := f.db.admin.QueryRow(ctx, "SHOW search_path").Scan(&path); err != nil {
		return err
	}
	if _, err := f.db.admin.Exec(ctx, "SET search_path = pg_catalog, pg_temp"); err != nil {
		return err
	}
	if err := f.db.admin.QueryRow(ctx, sqlFile("largest_first")).Scan(&tables); err != nil {
		return err
	}
	for _, db := range []*session{f.db, f.db.partner} {
		if _, err := db.admin.Exec(ctx, "SELECT pg_catalog.set_config('search_path', $1, false)", path); err != nil {
			return err
		}
	}

	// Each VACUUM statement ends with a scan of pg_class, so in a large schema one statement handles many tables.
	batches := make([][]string, min(len(tables), 32))
	for i, name := range tables {
		batches[i%len(batches)] = append(batches[i%len(batches)], name)
	}
	const vacuum = "VACUUM (FREEZE, ANALYZE) "
	return f.db.runParallel(ctx, f.report, len(batches), func(ctx context.Context, db *session, report *Report, i int) error {
		if _, err := db.admin.Exec(ctx, vacuum+strings.Join(batches[i], ", ")); err == nil {
			return nil
		}
		for _, name := range batches[i] { // an index function failed
			if _, err := db.admin.Exec(ctx, vacuum+name); err != nil {
				report.Note(name, "no statistics: "+restore.Failure{Err: err}.Reason())
			}
		}
		return ctx.Err()
	})
}

// scaleStatistics scales the planner statistics of a sample to the full row counts. It must run last, because VACUUM and
// ANALYZE would reset them.
func (f *finisher) scaleStatistics(ctx context.Context) error {
	type scale struct {
		OID    uint32  `json:"oid"`
		Factor float64 `json:"factor"`
	}
	var scales []scale
	byRoot := map[uint32][]parents{}
	for _, t := range f.tables {
		if t.sampled && t.actual > 0 && t.all > t.actual {
			scales = append(scales, scale{t.oid, float64(t.all) / float64(t.actual)})
			byRoot[t.oid] = t.parents
		}
	}

	if scales == nil {
		return nil
	}
	tables, err := catalog.Tables(ctx, catalog.On(f.db.admin))
	if err != nil {
		return err
	}

	keys := []parents{}
	for _, t := range tables {
		for _, p := range byRoot[t.Root] {
			p.OID, p.Number = t.OID, t.Column(p.Name).Number
			keys = append(keys, p)
		}
	}

	given, err := json.Marshal(scales)
	known, failed := json.Marshal(keys)
	if err = errors.Join(err, failed); err == nil {
		_, err = f.db.admin.Exec(ctx, sqlFile("show_all"), string(given), string(known))
	}
	if err != nil {
		return fmt.Errorf("set the planner's sizes: %w", err)
	}
	return nil
}

// setSequences advances each sequence to the highest value in the columns that use it.
func (f *finisher) setSequences(ctx context.Context) error {
	uses, err := catalog.SequenceUses(ctx, catalog.On(f.db.admin))
	if err != nil {
		return err
	}

	filled := map[string]bool{}
	for _, l := range uses {
		if l.Partition {
			continue
		}
		edge, further := "max", ">"
		if l.Increment < 0 {
			edge, further = "min", "<"
		}
		other := ""
		if filled[l.Sequence] { // shared with another column
			other = fmt.Sprintf(" AND v %s (SELECT last_value FROM %s)", further, l.Sequence)
		}

		tag, err := f.db.Exec(ctx,
			fmt.Sprintf("SELECT setval(%s, least(greatest(v, %d), %d)) FROM (SELECT %s(%s)::bigint AS v FROM %s) s "+
				"WHERE v IS NOT NULL%s",
				quote.Literal(l.Sequence), l.Min, l.Max, edge, l.Column, l.Table, other))
		if err != nil && !hasState(err, "42") { // the column is not numeric
			return err
		}
		filled[l.Sequence] = filled[l.Sequence] || tag.RowsAffected() > 0 // an empty table gives no value
	}
	return f.setCounters(ctx, filled)
}

// setCounters sets the sequences that no column with values uses. They continue after the source's values, with a gap
// for the new rows.
func (f *finisher) setCounters(ctx context.Context, filled map[string]bool) error {
	var room int64
	for _, t := range f.tables {
		room = max(room, t.m)
	}
	maps.DeleteFunc(filled, func(_ string, known bool) bool { return !known })
	_, err := f.db.admin.Exec(ctx, sqlFile("set_counter"), f.opts.Counters, room, slices.Collect(maps.Keys(filled)))
	return err
}

type constraintCounts struct{ keys, badKeys, fks, badFKs int64 }

func (f *finisher) check(ctx context.Context) error {
	sizes, proven := map[uint32]int64{}, map[uint32]constraintCounts{}
	var oid uint32
	var size int64
	var p constraintCounts
	if err := errors.Join(each(ctx, f.db.Conn, sqlFile("sizes"), []any{&oid, &size}, func() { sizes[oid] = size }),
		each(ctx, f.db.Conn, sqlFile("constraints"), []any{&oid, &p.keys, &p.badKeys, &p.fks, &p.badFKs},
			func() { proven[oid] = p })); err != nil {
		return err
	}

	return f.db.runParallel(ctx, f.report, len(f.tables), func(ctx context.Context, db *session, report *Report, i int) error {
		t := f.tables[i]
		err := db.row(ctx, "SELECT %s::regclass::oid, count(*) FROM %s", quote.Literal(t.ident()), t.from()).
			Scan(&t.oid, &t.actual)
		if err != nil {
			return err
		}
		report.addTable(t, sizes[t.oid], proven[t.oid])
		return reportFanOuts(ctx, db, report, t)
	})
}

func (r *Report) addTable(t *table, size int64, p constraintCounts) {
	projected := t.target
	if projected < 0 {
		projected = t.source
	}

	verdict := "exact"
	if t.actual != projected {
		verdict = fmt.Sprintf("%+d against the projection", t.actual-projected)
		if t.countFollows != nil {
			verdict += ", to match the rows of " + t.countFollows.label()
		}
	}
	if t.sampled {
		verdict += fmt.Sprintf("; a sample of %.2g %%, %.2g %% of it only because other rows refer to it",
			100*float64(t.source)/float64(t.total), 100*float64(t.source-t.chosen)/float64(max(1, t.source)))
	}

	line := func(check, result string, bytes int64) {
		r.Rows = append(r.Rows, Row{Relation: t.label(), SourceRows: t.source, ProjectedRows: projected,
			ActualRows: t.actual, Bytes: bytes, Check: check, Result: result})
	}
	line(CheckRows, verdict, size)
	line(CheckSize, "", size)
	line(CheckUnique, fmt.Sprintf("%d valid, %d not", p.keys-p.badKeys, p.badKeys), -1)
	line(CheckFK, fmt.Sprintf("%d valid, %d not", p.fks-p.badFKs, p.badFKs), -1)
}
