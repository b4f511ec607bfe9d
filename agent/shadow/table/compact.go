package table

import (
	"fmt"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
)

// Direct is the largest row count at which a table is changed in place. A larger table is compacted once it has
// compactChanges delta rows and these are at least 1/compactShare of its rows.
const (
	Direct         = 100_000
	compactChanges = 200_000
	compactShare   = 50
)

// choose decides whether the merge changes the table in place.
func (f *merger) choose() error {
	f.useDeltas = false
	if f.keys == nil {
		return nil
	}
	if f.t.Delta == 0 && f.t.rows <= f.direct {
		if err := f.t.count(); err != nil || f.t.rows <= f.direct {
			return err
		}
	}
	var prepare []string
	if f.t.Delta == 0 && f.t.Merges == 0 { // an earlier release may have created them without merge numbers
		prepare = f.t.Current().createDeltas(f.t.OID, f.keys)
	}
	if f.t.Delta == 0 {
		prepare = append(prepare, f.t.createViewSQL(f.t.currentWithDeltas()))
	}
	f.useDeltas, f.t.Merges, f.t.Changed = true, f.t.Merges+1, true
	return f.t.w.ExecAll(prepare...)
}

// count counts a table's rows. This is slow with many deleted rows, so compactions supply the count of a large table.
func (t Writer) count() (err error) {
	t.rows, _, err = duckdb.One[int64](t.w, "SELECT count(*) FROM "+t.Stored().Base)
	return err
}

// Compact folds the deltas into the table in the open transaction. It scans the table; Compaction is incremental.
func (t Writer) Compact() error {
	if t.Delta == 0 {
		return nil
	}
	t.EndCompaction()
	s, k, most := t.Stored(), Keys(t.Shape()), t.Delta
	t.Delta, t.Changed = 0, true
	return t.w.ExecAll(append([]string{
		fmt.Sprintf("CREATE OR REPLACE TEMP TABLE victims AS SELECT b.rowid AS r, min(e.hi) AS hi FROM %s b JOIN %s e "+
			"ON %s GROUP BY b.rowid", s.Base, s.Ended, t.sameKey()),
		duckdb.InsertSQL(s.Past, fmt.Sprintf("SELECT b.*, v.hi FROM %s b JOIN victims v ON b.rowid = v.r WHERE %s", s.Base,
			kept("b.lo", "v.hi", t.Expired)), most),
		"DELETE FROM " + s.Base + " WHERE rowid IN (SELECT r FROM victims)",
		duckdb.InsertSQL(s.Past, fmt.Sprintf("SELECT b.* EXCLUDE (m), e.hi FROM %s b JOIN %s WHERE %s", s.Newer,
			t.newerEnds(s.Newer, s.Ended), kept("b.lo", "e.hi", t.Expired)), most),
		duckdb.InsertSQL(s.Base, t.newerCurrent(), most),
		"DROP TABLE victims",
		t.createViewSQL("FROM " + s.Base),
		// Recreate the delta tables, because deleted rows use memory until the next checkpoint.
	}, t.Current().createDeltas(t.OID, k)...)...)
}

// kept returns the SQL condition for a version to enter the history: it was once visible and has not expired.
func kept(lo, hi string, expired history.LSN) string {
	return fmt.Sprintf("%s < %s AND %d < %[2]s", lo, hi, uint64(expired))
}

// CompactEnded calls Compact if a version that ended by upTo is not in the history yet.
func (t Writer) CompactEnded(upTo history.LSN) error {
	if t.Delta == 0 {
		return nil
	}
	waits, _, err := duckdb.One[bool](t.w, fmt.Sprintf("SELECT count(*) > 0 FROM %s WHERE hi <= %d", t.Stored().Ended,
		uint64(upTo)))
	if err != nil || !waits {
		return err
	}
	return t.Compact()
}

// CompactDue reports whether the deltas are large enough to be compacted regardless of the cost.
func (t Writer) CompactDue() (bool, error) {
	if t.Delta < compactChanges {
		return false, nil
	}
	if t.rows == 0 {
		if err := t.count(); err != nil {
			return false, err
		}
	}
	return t.Delta >= t.rows/compactShare, nil
}
