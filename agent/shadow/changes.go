package shadow

import (
	"context"
	_ "embed"
	"fmt"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// logReader reads the change log on separate connections.
type logReader struct {
	mu     *writerLock
	file   *dbFile
	tables *registry
}

// changesRows is the approximate number of changes per file. Transactions are never split.
const changesRows = 500_000

//go:embed changes.sql
var changesSQL string

// changesParquetOptions uses Parquet version 1, because some readers lack the encodings of version 2.
const changesParquetOptions = "PARQUET_VERSION v1, COMPRESSION zstd, ROW_GROUP_SIZE_BYTES 33554432, " +
	"FIELD_IDS {commit_time: 1, lsn: 2, seq: 3, xid: 4, relation: 5, transaction_type: 6, primary_key: 7, before: 8, " +
	"after: 9, unknown_columns: 10, schema_version: 11}"

// Changes writes the next complete transactions after a commit to a file in the segment directory, or no file if there
// are none. from.Last, from.At and from.Stream identify the commit, and may come from another agent. from.At is zero if
// only the LSN is known.
func (lr *logReader) Changes(ctx context.Context, from change.Range, file string) (p change.Range, err error) {
	c, err := lr.file.connect()
	if err != nil {
		return p, err
	}
	defer c.Close()
	defer c.Within(ctx)()
	if p.Stream, _, err = duckdb.One[string](c, "SELECT string_agg(value, ' ' ORDER BY key DESC) FROM meta "+
		"WHERE key IN ('timeline', 'shift')"); err != nil {
		return p, err
	}

	after := from.Last
	if from.Stream != p.Stream && !from.At.IsZero() {
		// Resume at the commit's LSN if the change log has the commit, and otherwise at its time.
		known, err := lr.Has(ctx, from.Last, from.At)
		if err == nil && !known {
			var last table.Mark
			last, err = table.LastCommit(c.Rows, from.At)
			after, p.Broken = last.LSN, true
		}
		if err != nil {
			return p, err
		}
	}

	// Transactions are appended atomically and in order, so all queries see the same rows up to last.
	last, ok, err := duckdb.One[int64](c, fmt.Sprintf("SELECT max(lsn) FROM (SELECT lsn FROM log WHERE lsn > %d "+
		"ORDER BY lsn LIMIT %d)", uint64(after), changesRows))
	if err != nil || !ok {
		return p, err
	}

	where := fmt.Sprintf(" WHERE lsn > %d AND lsn <= %d", uint64(after), last)
	if err := duckdb.First(c.Rows("SELECT min(lsn), max(lsn), min(commit_time), max(commit_time), arg_max(commit_time, lsn) "+
		"FROM log"+where)).Scan(&p.First, &p.Last, &p.From, &p.To, &p.At); err != nil {
		return p, err
	}
	if p.Rows, err = c.WriteParquet(changesSQL+where, file, changesParquetOptions); err != nil {
		return p, fmt.Errorf("write changes to a file: %w", err)
	}
	if after > 0 && !p.Broken {
		p.Broken, err = lr.hasGap(c, after, p.Last)
	}
	return p, err
}

// Has reports whether the change log contains a commit.
func (lr *logReader) Has(ctx context.Context, at history.LSN, when time.Time) (bool, error) {
	rows, err := lr.file.readIn(ctx)("SELECT 1 FROM log WHERE lsn = $1 AND commit_time = $2 LIMIT 1", uint64(at), when)
	return len(rows) > 0, err
}

// hasGap reports whether changes between two commits were not captured, or have expired.
func (lr *logReader) hasGap(c *duckdb.Conn, after, last history.LSN) (bool, error) {
	gap, _, err := duckdb.One[bool](c, "SELECT count(*) > 0 FROM gaps WHERE relation IS NULL AND to_lsn > $1 AND "+
		"from_lsn < $2", uint64(after), uint64(last))
	if err != nil || gap {
		return gap, err
	}
	_, reaches, err := duckdb.One[int64](c, "SELECT lsn FROM log WHERE lsn <= $1 LIMIT 1", uint64(after))
	if err != nil {
		return false, err
	}
	lr.mu.Lock()
	defer lr.mu.Unlock()
	for _, t := range lr.tables.all {
		if t.Expired > after {
			return true, nil
		}
		reaches = reaches || t.Expired > 0
	}
	return !reaches, nil
}

// CommitsFrom counts the stored commits at or after an LSN, and returns the LSN of the first one.
func (lr *logReader) CommitsFrom(ctx context.Context, from history.LSN) (count int64, first history.LSN, err error) {
	err = duckdb.First(lr.file.readIn(ctx)("SELECT count(DISTINCT lsn), min(lsn) FROM log WHERE lsn >= $1", uint64(from))).
		Scan(&count, &first)
	return count, first, err
}
