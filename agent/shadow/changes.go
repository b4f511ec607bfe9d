package shadow

import (
	"context"
	_ "embed"
	"fmt"
	"time"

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

// Changes describes a range of the change log in a Parquet file.
type Changes struct {
	Rows        int64
	First, Last history.LSN // commit LSNs
	From, To    time.Time   // earliest and latest commit time
	At          time.Time   // when Last was committed
	Stream      string      // timeline and LSN offset; LSNs of different streams are not comparable
	Broken      bool        // some changes before First may be missing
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
func (lr *logReader) Changes(ctx context.Context, from Changes, file string) (p Changes, err error) {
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
		if after, p.Broken, err = otherStream(c, from); err != nil {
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
	rows, err := c.Rows("SELECT min(lsn), min(commit_time), max(commit_time), arg_max(commit_time, lsn) FROM log" + where)
	if err != nil {
		return p, err
	}
	p.First, p.Last = lsn(rows[0][0]), history.LSN(last)
	p.From, p.To, p.At = duckdb.Time(rows[0][1]), duckdb.Time(rows[0][2]), duckdb.Time(rows[0][3])
	if p.Rows, err = c.WriteParquet(changesSQL+where, file, changesParquetOptions); err != nil {
		return p, fmt.Errorf("write changes to a file: %w", err)
	}
	if after > 0 && !p.Broken {
		p.Broken, err = lr.hasGap(c, after, p.Last)
	}
	return p, err
}

// otherStream finds where to resume after a commit from another stream: at its LSN if the change log has the commit,
// and otherwise at its time.
func otherStream(c *duckdb.Conn, from Changes) (after history.LSN, broken bool, err error) {
	known, err := has(c, from.Last, from.At)
	if err != nil || known {
		return from.Last, false, err
	}
	last, err := table.LastCommit(c.Rows, from.At)
	return last.LSN, true, err
}

// Has reports whether the change log contains a commit.
func (lr *logReader) Has(ctx context.Context, at history.LSN, when time.Time) (bool, error) {
	c, err := lr.file.connect()
	if err != nil {
		return false, err
	}
	defer c.Close()
	defer c.Within(ctx)()
	return has(c, at, when)
}

func has(c *duckdb.Conn, at history.LSN, when time.Time) (bool, error) {
	_, ok, err := duckdb.One[int64](c, "SELECT lsn FROM log WHERE lsn = $1 AND commit_time = $2 LIMIT 1", uint64(at), when)
	return ok, err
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
	c, err := lr.file.connect()
	if err != nil {
		return 0, 0, err
	}
	defer c.Close()
	defer c.Within(ctx)()
	rows, err := c.Rows("SELECT count(DISTINCT lsn), coalesce(min(lsn), 0)::BIGINT FROM log WHERE lsn >= $1", uint64(from))
	if err != nil {
		return 0, 0, fmt.Errorf("count commits: %w", err)
	}
	return rows[0][0].(int64), history.LSN(rows[0][1].(int64)), nil
}
