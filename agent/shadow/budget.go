package shadow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

const (
	storedCopies = 2    // the history is in the DuckDB file and in the archive
	budgetTarget = 0.8  // the share of the budget that trimming aims for, so that purges are rare
	minTrimmed   = 0.05 // a smaller share of the history is not worth a purge
	sizeBuckets  = 4096 // the resolution of the cutoff
)

// undoWindow is the age below which the budget deletes nothing, so that a large DELETE cannot displace its own history.
const undoWindow = 6 * time.Hour

// ErrOverBudget means that the history exceeds its budget, and that too little of it may expire.
var ErrOverBudget = errors.New("the last six hours, snapshots, builds or shadow.keep-table hold too much; " +
	"see foreshadow.history_sizes, and raise the budget or limit a table with shadow.keep-table")

// EnforceBudget expires and purges the oldest history of the shadows if together they exceed a budget in bytes.
//
// Both the files and the uncompressed history must exceed the budget. The files alone would not do: they also contain
// current rows, and deleted rows that DuckDB cannot free yet, so all history could expire to no effect.
func EnforceBudget(ctx context.Context, budget int64, shadows []*DB) error {
	var onDisk int64
	for _, d := range shadows {
		used, err := d.file.usedBytes()
		if err != nil {
			return err
		}
		onDisk += used
	}
	if onDisk <= budget {
		return nil
	}

	var total, expirable int64
	sizes := make([]historySize, len(shadows))
	for i, d := range shadows {
		var err error
		if sizes[i], err = d.measureHistory(ctx); err != nil {
			return fmt.Errorf("measure the history: %w", err)
		}
		total, expirable = total+sizes[i].total, expirable+sizes[i].expirable
	}
	used := min(onDisk, storedCopies*total)
	if used <= budget {
		return nil
	}
	if float64(expirable) < minTrimmed*float64(total) {
		return ErrOverBudget
	}

	excess := float64(total) * (1 - budgetTarget*float64(budget)/float64(used))
	var failures error
	if remaining := 1 - float64(expirable)/float64(total); remaining*float64(used) > float64(budget) {
		failures = ErrOverBudget
	}
	for i, d := range shadows {
		failures = errors.Join(failures, d.trimHistory(ctx, sizes[i].cutoff(excess/float64(expirable))))
	}
	return failures
}

// usedBytes returns the size of the archive and of the DuckDB file, without the blocks that DuckDB will reuse.
func (df *dbFile) usedBytes() (int64, error) {
	const sql = "SELECT used_blocks * block_size FROM pragma_database_size() WHERE database_name = current_database()"
	var used int64
	err := duckdb.First(df.read(sql)).Scan(&used)
	return used + df.size(".wal") + archive.Size(df.archive.LocalFiles()), err
}

// historySize holds uncompressed sizes in bytes.
type historySize struct {
	total, expirable int64
	buckets          []sizeBucket // the expirable history, oldest first
}

type sizeBucket struct {
	Last  history.LSN
	Bytes int64
}

// cutoff returns the LSN by which a share of the expirable history has ended, or 0 if there is none.
func (s historySize) cutoff(share float64) (upTo history.LSN) {
	left := share * float64(s.expirable)
	for _, b := range s.buckets {
		if left > 0 {
			upTo, left = b.Last, left-float64(b.Bytes)
		}
	}
	return upTo
}

// versionSizesSQL returns a SELECT of the columns oid, lsn and bytes for the past row versions of some tables. nil
// means all tables.
func versionSizesSQL(tables table.Set, oids []uint32) string {
	selects := []string{"SELECT 0::UINTEGER AS oid, 0::UBIGINT AS lsn, 0::BIGINT AS bytes WHERE false"}
	for oid, t := range tables {
		if oids == nil || slices.Contains(oids, oid) {
			selects = append(selects, t.VersionSizes()...)
		}
	}
	return unionAll(selects)
}

// unionAll nests its operands evenly, because DuckDB limits the depth of a statement.
func unionAll(selects []string) string {
	if half := len(selects) / 2; half > 0 {
		return "(" + unionAll(selects[:half]) + ") UNION ALL (" + unionAll(selects[half:]) + ")"
	}
	return selects[0]
}

// sizeBucketsSQL groups the history by LSN. What may not expire is returned with the LSN 0.
const sizeBucketsSQL = `SELECT max(ended), sum(bytes)::BIGINT FROM (SELECT bytes, if(lsn > expired AND lsn <= $1, lsn, 0) AS ended
	FROM (SELECT oid, lsn, bytes FROM log UNION ALL (%s)) LEFT JOIN (VALUES %s) expirable(oid, expired) USING (oid))
	GROUP BY ended = 0, ended // $2 ORDER BY 1`

// measureHistory scans the change log and all past row versions.
func (rt *retention) measureHistory(ctx context.Context) (s historySize, err error) {
	read := rt.file.readIn(ctx)
	pinned, err := readPins(read)
	if err != nil {
		return s, err
	}
	aged, err := newCutoffs(rt.file, rt.boundedNow()).aged(undoWindow)
	if err != nil {
		return s, err
	}
	var span int64
	if err := duckdb.First(read("SELECT coalesce(max(lsn) - min(lsn), 0) FROM log")).Scan(&span); err != nil {
		return s, err
	}

	rt.mu.Read()
	tables, limits := rt.tables.committed(), rt.tables.retentionLimits(rt.options)
	expirable := []string{fmt.Sprintf("(%d, 0::UBIGINT)", noTable)}
	for oid, t := range tables {
		if !limits.keepsAll(t) {
			expirable = append(expirable, fmt.Sprintf("(%d, %d::UBIGINT)", oid, t.Expired))
		}
	}
	sql := fmt.Sprintf(sizeBucketsSQL, versionSizesSQL(tables, nil), strings.Join(expirable, ", "))
	last := min(pinned.horizon().LSN, aged.LSN)
	rt.mu.Unlock()

	buckets, err := duckdb.Collect[sizeBucket](read(sql, uint64(last), uint64(span/sizeBuckets+1)))
	for _, b := range buckets {
		s.total += b.Bytes
		if b.Last > 0 {
			s.expirable, s.buckets = s.expirable+b.Bytes, append(s.buckets, b)
		}
	}
	return s, err
}

// trimHistory expires the history up to the first commit at or after an LSN, and frees its disk space.
func (d *DB) trimHistory(ctx context.Context, upTo history.LSN) error {
	if upTo == 0 {
		return nil
	}
	now := d.boundedNow()
	cutoff, err := newCutoffs(d.file, now).aged(undoWindow)
	if err != nil {
		return err
	}
	const next = "SELECT lsn, commit_time FROM log WHERE lsn BETWEEN $1 AND $2 AND commit_time IS NOT NULL ORDER BY 1 LIMIT 1"
	if err := duckdb.First(d.file.read(next, uint64(upTo), uint64(cutoff.LSN))).Scan(&cutoff.LSN, &cutoff.Time); err != nil {
		return err
	}

	d.log.Info("the history exceeds shadow.budget; expiring its oldest part", "until", cutoff.Time, "directory", d.options.Dir)
	if err := d.expireAll(ctx, now, cutoff); err != nil {
		return err
	}
	d.compactor.freeDeletedRows()
	return d.archive.Purge(ctx)
}
