package table

import (
	"fmt"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
	"strings"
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
		if err := f.w.count(); err != nil || f.t.rows <= f.direct {
			return err
		}
	}
	var prepare []string
	if f.t.Delta == 0 { // so no compaction is running
		prepare = append(f.t.Current().createDeltas(f.t.OID, f.keys),
			f.t.Layout().createViewSQL(f.t.Layout().withDeltas("current")))
	}
	f.useDeltas, f.t.Merges, f.t.Changed = true, f.t.Merges+1, true
	return f.w.conn.ExecAll(prepare...)
}

// count counts a table's rows. This is slow with many deleted rows, so compactions supply the count of a large table.
func (w Writer) count() (err error) {
	w.t.rows, _, err = duckdb.One[int64](w.conn, "SELECT count(*) FROM "+w.t.Stored().Base)
	return err
}

// Compact folds the deltas into the table in the open transaction. It scans the table; Compaction is incremental.
func (w Writer) Compact() error {
	if w.t.Delta == 0 {
		return nil
	}
	w.t.EndCompaction()
	s, k, most := w.t.Stored(), Keys(w.t.Shape()), w.t.Delta
	w.t.Delta, w.t.Changed = 0, true
	return w.conn.ExecAll(append([]string{
		fmt.Sprintf("CREATE OR REPLACE TEMP TABLE victims AS SELECT b.rowid AS r, min(e.hi) AS hi FROM %s b JOIN %s e "+
			"ON %s GROUP BY b.rowid", s.Base, s.Ended, w.t.Layout().sameKey()),
		duckdb.InsertSQL(s.Past, fmt.Sprintf("SELECT b.*, v.hi FROM %s b JOIN victims v ON b.rowid = v.r WHERE %s", s.Base,
			kept("b.lo", "v.hi", w.t.Expired)), most),
		"DELETE FROM " + s.Base + " WHERE rowid IN (SELECT r FROM victims)",
		duckdb.InsertSQL(s.Past, fmt.Sprintf("SELECT b.* EXCLUDE (m), e.hi FROM %s b JOIN %s WHERE %s", s.Newer,
			w.t.Layout().withDeltas("newerEnds"), kept("b.lo", "e.hi", w.t.Expired)), most),
		duckdb.InsertSQL(s.Base, w.t.Layout().withDeltas("newerCurrent"), most),
		"DROP TABLE victims",
		w.t.Layout().createViewSQL("FROM " + s.Base),
		// Recreate the delta tables, because deleted rows use memory until the next checkpoint.
	}, w.t.Current().createDeltas(w.t.OID, k)...)...)
}

// kept returns the SQL condition for a version to enter the history: it was once visible and has not expired.
func kept(lo, hi string, expired history.LSN) string {
	return fmt.Sprintf("%s < %s AND %d < %[2]s", lo, hi, uint64(expired))
}

// CompactEnded calls Compact if a version that ended by upTo is not in the history yet.
func (w Writer) CompactEnded(upTo history.LSN) error {
	if w.t.Delta == 0 {
		return nil
	}
	waits, _, err := duckdb.One[bool](w.conn, fmt.Sprintf("SELECT count(*) > 0 FROM %s WHERE hi <= %d", w.t.Stored().Ended,
		uint64(upTo)))
	if err != nil || !waits {
		return err
	}
	return w.Compact()
}

// CompactDue reports whether the deltas are large enough to be compacted regardless of the cost.
func (w Writer) CompactDue() (bool, error) {
	if w.t.Delta < compactChanges {
		return false, nil
	}
	if w.t.rows == 0 {
		if err := w.count(); err != nil {
			return false, err
		}
	}
	return w.t.Delta >= w.t.rows/compactShare, nil
}

// Ending a row in place scans all keys of its table, and reads whole rows for the history. For a large table, a merge
// therefore only appends to two delta tables, tagged with its merge number m: ended keys go to Ended, and new versions
// to Newer. A row of Base ends at the first entry for its key in Ended, and a row of Newer at the first entry from a
// later merge.

// createDeltas returns the statements that create the delta tables of a table with a key.
func (g *Generation) createDeltas(oid uint32, keys []int) []string {
	s := g.Stored(oid)
	return []string{"CREATE OR REPLACE TABLE " + s.Newer + " (" + g.Define(nil) + "lo UBIGINT, m UBIGINT)",
		"CREATE OR REPLACE TABLE " + s.Ended + " (" + g.Define(keys) + "hi UBIGINT, m UBIGINT)"}
}

// Number adds merge number 0 to delta rows from releases before format 6, which deleted replaced versions from Newer
// immediately.
func (w Writer) Number() error {
	if w.t.Delta == 0 || w.t.Merges > 0 {
		return nil
	}
	s, column := w.t.Stored(), " ADD COLUMN IF NOT EXISTS m UBIGINT DEFAULT 0"
	return w.conn.ExecAll("ALTER TABLE "+s.Newer+column, "ALTER TABLE "+s.Ended+column, w.t.Layout().viewSQL())
}

// Layout generates the SQL that reads a table's storage. It is valid until the table changes.
type Layout struct {
	oid          uint32
	gens         []Generation
	shapes       *Shapes
	version      int32
	largeColumns []string
	deltaRows    int64
}

// Layout returns the current layout of the table's storage.
func (t *Table) Layout() Layout { return Layout{t.OID, t.Gens, t.Shapes, t.Version, t.Large, t.Delta} }

func (l Layout) generation() *Generation { return &l.gens[len(l.gens)-1] }
func (l Layout) stored() Stored          { return l.generation().Stored(l.oid) }
func (l Layout) shape() *change.Relation { return &(*l.shapes)[l.version-1] }

// current returns a SELECT of the current rows, compacted or not.
func (l Layout) current() string {
	if l.deltaRows == 0 {
		return "FROM " + l.stored().Base
	}
	return l.withDeltas("current")
}

// withDeltas renders a fragment of deltas.sql.
func (l Layout) withDeltas(name string) string {
	return l.withDeltasIn(name, l.stored().Newer, l.stored().Ended)
}

// withDeltasIn is like withDeltas for other relations, such as views of the first merges.
func (l Layout) withDeltasIn(name, newer, ended string) string {
	return deltaFragment(name, "base", l.stored().Base, "newer", newer, "ended", ended, "key", Keys(l.shape()),
		"keyOfK", l.keyColumns("k"), "sameKey", l.sameKey())
}

// uncompacted returns a SELECT of a generation's versions outside its history table. hi is NULL for current versions.
func (l Layout) uncompacted(g *Generation) string {
	s := g.Stored(l.oid)
	if g.N != l.generation().N || l.deltaRows == 0 {
		return "SELECT *, NULL::UBIGINT AS hi FROM " + s.Base
	}
	return l.withDeltas("uncompacted")
}

func (l Layout) sameKey() string { return l.match("b", "e", Keys(l.shape())) }

// keyColumns lists a relation's key columns in comparable form.
func (l Layout) keyColumns(alias string) string {
	g, keys := l.generation(), Keys(l.shape())
	columns := g.keyed(alias, keys, l.large(g))
	for i, k := range keys {
		columns[i] += fmt.Sprintf(" AS c%d", k)
	}
	return strings.Join(columns, ", ")
}
