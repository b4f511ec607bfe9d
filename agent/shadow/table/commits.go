package table

import (
	_ "embed"
	"math"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
)

// Log is the access to the change log that a table needs to resolve a point in time.
type Log struct {
	Read   Read                        // reads the committed change log
	Commit history.LSN                 // the last stored commit
	Stream history.LSN                 // the position of the stream; at most End
	End    func() history.LSN          // the last LSN that may be queried
	Fetch  func(*OffloadedFile) string // returns SQL that reads a file, and has the file fetched
}

// maxCommitDisorder is how far commit times can be out of LSN order while the primary's clock is correct.
const maxCommitDisorder = time.Minute

// Read runs a query. All calls should see the same state of the change log.
type Read func(sql string, args ...any) ([][]any, error)

// LastCommit returns the last commit, in LSN order, at or before a time, or zero. If commit times are far out of order,
// the clock was wrong, and as few commits as possible are assumed to have a wrong time. The returned time is the latest
// commit time up to that LSN.
func LastCommit(read Read, at time.Time) (Mark, error) {
	m, disordered, err := lastOrderedCommit(read, at)
	if err != nil || !disordered {
		return m, err
	}
	return scanMark(read(disorderedSQL, at, at.Add(maxCommitDisorder), time.Now()))
}

// SurelyCommitted is a conservative LastCommit for irreversible actions. It excludes commits that follow one with a
// later time, unless that time is in the future.
func SurelyCommitted(read Read, at time.Time) (Mark, error) {
	m, _, err := lastOrderedCommit(read, at)
	return m, err
}

// lastOrderedCommit returns the last commit up to a time that precedes all clearly later commits. disordered is true if
// commits up to that time also follow those.
//
// It reads only the part of the change log around the time. DuckDB skips row groups by their minimum and maximum, but
// only for a constant bound or a top-1 query, so each bound is found by a separate statement.
func lastOrderedCommit(read Read, at time.Time) (m Mark, disordered bool, err error) {
	const upperSQL = "SELECT lsn FROM log WHERE commit_time > $1 AND commit_time <= $2 ORDER BY lsn LIMIT 1"
	upperBound := uint64(math.MaxUint64)
	if err := duckdb.First(read(upperSQL, at.Add(maxCommitDisorder), time.Now())).Scan(&upperBound); err != nil {
		return Mark{}, false, err
	}

	// Avoid the view log, which DuckDB would scan from the start. Its extra rows are older.
	const lowerSQL = "SELECT lsn FROM changes WHERE commit_time <= $1 AND lsn < $2 ORDER BY commit_time DESC LIMIT 1"
	var lowerBound uint64
	if err := duckdb.First(read(lowerSQL, at, upperBound)).Scan(&lowerBound); err != nil {
		return Mark{}, false, err
	}

	err = duckdb.First(read(lastCommitSQL, at, upperBound, lowerBound)).Scan(&m.LSN, &m.Time, &disordered)
	return m, disordered, err
}

const lastRenewalSQL = "SELECT max(lsn), max(read_at) FROM renewals WHERE read_at <= $1"

// LastRenewal returns the last renewal that changed any table at or before a time, or zero.
func LastRenewal(read Read, at time.Time) (Mark, error) { return scanMark(read(lastRenewalSQL, at)) }

func scanMark(rows [][]any, err error) (m Mark, _ error) {
	err = duckdb.First(rows, err).Scan(&m.LSN, &m.Time)
	return m, err
}

//go:embed lastcommit.sql
var lastCommitSQL string

//go:embed disordered.sql
var disorderedSQL string

// LastCommit returns the LSN of the last commit at or before a time, or 0.
func (l Log) LastCommit(at time.Time) (history.LSN, error) {
	m, err := LastCommit(l.Read, at)
	return m.LSN, err
}

// hasNoCommits reports whether there is no commit after one LSN and up to another.
func (l Log) hasNoCommits(after, upTo history.LSN) (bool, error) {
	rows, err := l.Read("SELECT 1 FROM log WHERE lsn > $1 AND lsn <= $2 LIMIT 1", uint64(after), uint64(upTo))
	return len(rows) == 0, err
}
