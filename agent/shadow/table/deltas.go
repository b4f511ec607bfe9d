package table

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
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
	if f.t.Delta == 0 && f.t.rows <= f.direct && len(f.t.Current().Shared) == 0 {
		if err := f.w.count(); err != nil || f.t.rows <= f.direct {
			return err
		}
	}
	var prepare []string
	if f.t.Delta == 0 { // so no compaction is running
		f.t.DeltaGen = 0
		prepare = append(f.t.Current().createDeltas(f.t.OID, f.keys), f.t.Layout().createViewSQL(f.t.Layout().currentWithDeltas()))
	}
	f.useDeltas, f.t.Merges, f.t.Changed = true, f.t.Merges+1, true
	return f.w.conn.ExecAll(prepare...)
}

// count counts a table's rows. This is slow with many deleted rows, so compactions supply the count of a large table.
func (w Writer) count() (err error) {
	w.t.rows, _, err = duckdb.One[int64](w.conn, "SELECT count(*) FROM "+w.t.Layout().base())
	return err
}

// Compact folds the deltas into the table in the open transaction. It scans the table; Compaction is incremental.
func (w Writer) Compact() error {
	if w.t.Delta == 0 {
		return nil
	}
	w.t.EndCompaction()
	l, most := w.t.Layout(), w.t.Delta
	var statements []string
	for _, store := range l.liveStores() {
		statements = append(statements, w.t.endBaseSQL(store)...)
		if s := store.Stored(l.oid); l.newer(store) != "" {
			statements = append(statements,
				duckdb.InsertSQL(s.Past, fmt.Sprintf("SELECT b.* EXCLUDE (m), e.hi FROM %s b JOIN %s WHERE %s", s.Newer,
					l.withDeltas("newerEnds", store), kept("b.lo", "e.hi", w.t.Expired)), most),
				duckdb.InsertSQL(s.Base, l.withDeltas("newerCurrent", store), most))
		}
	}

	w.t.Delta, w.t.Changed = 0, true
	return w.conn.ExecAll(append(statements, l.clearDeltasSQL()...)...)
}

// endBaseSQL returns the statements that move the ended rows of a generation's Base to its history.
func (t *Table) endBaseSQL(store *Generation) []string {
	l, s := t.Layout(), store.Stored(t.OID)
	return []string{
		fmt.Sprintf("CREATE OR REPLACE TEMP TABLE victims AS SELECT b.rowid AS r, min(e.hi) AS hi FROM %s b JOIN %s e "+
			"ON %s GROUP BY b.rowid", s.Base, l.ended(), l.sameKey(store, "e")),
		duckdb.InsertSQL(s.Past, fmt.Sprintf("SELECT b.*, v.hi FROM %s b JOIN victims v ON b.rowid = v.r WHERE %s", s.Base,
			kept("b.lo", "v.hi", t.Expired)), t.Delta),
		"DELETE FROM " + s.Base + " WHERE rowid IN (SELECT r FROM victims)",
		"DROP TABLE victims",
	}
}

// clearDeltasSQL returns the statements that end a compaction. They recreate the delta tables, because deleted rows use
// memory until the next checkpoint.
func (l Layout) clearDeltasSQL() []string {
	statements := []string{l.createViewSQL("FROM " + l.base())}
	for _, name := range l.deltaTables() {
		statements = append(statements, fmt.Sprintf("CREATE OR REPLACE TABLE %s AS FROM %[1]s WHERE false", name))
	}
	return statements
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
	waits, _, err := duckdb.One[bool](w.conn, fmt.Sprintf("SELECT count(*) > 0 FROM %s WHERE hi <= %d",
		w.t.Layout().endedTable(), uint64(upTo)))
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
// later merge. Deltas outlast a column change: each new generation gets its own Newer, and all use the same Ended.

// createDeltas returns the statements that create the delta tables of a table with a key.
func (g *Generation) createDeltas(oid uint32, keys []int) []string {
	return []string{g.createNewer(oid),
		"CREATE OR REPLACE TABLE " + g.Stored(oid).Ended + " (" + g.Define(keys) + "hi UBIGINT, m UBIGINT)"}
}

func (g *Generation) createNewer(oid uint32) string {
	return "CREATE OR REPLACE TABLE " + g.Stored(oid).Newer + " (" + g.Define(nil) + "lo UBIGINT, m UBIGINT)"
}

// Number adds merge number 0 to delta rows from releases before format 6, which deleted replaced versions from Newer
// immediately.
func (w Writer) Number() error {
	if w.t.Delta == 0 || w.t.Merges > 0 || w.t.DeltaGen > 0 {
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
	deltaGen     int
	constraint   uint32
}

// Layout returns the current layout of the table's storage.
func (t *Table) Layout() Layout {
	return Layout{t.OID, t.Gens, t.Shapes, t.Version, t.Large, t.Delta, t.DeltaGen, t.KeyConstraint}
}

func (l Layout) generation() *Generation { return &l.gens[len(l.gens)-1] }
func (l Layout) stored() Stored          { return l.generation().Stored(l.oid) }
func (l Layout) shape() *change.Relation { return &(*l.shapes)[l.version-1] }

func (l Layout) keys() []int { return mergeKeys(l.shape(), l.constraint) }

// deltaStart returns the first generation with delta tables. It owns the table Ended.
func (l Layout) deltaStart() int { return cmp.Or(l.deltaGen, len(l.gens)) }

// hasDeltas reports whether the delta tables may have ended or added rows of a generation's storage.
func (l Layout) hasDeltas(store *Generation) bool {
	return l.deltaRows > 0 && l.generation().reads(store.N)
}

// newer returns a generation's table Newer, or "" if it is not in use. The table must have deltas.
func (l Layout) newer(store *Generation) string {
	if store.N < l.deltaStart() || !l.generation().reads(store.N) {
		return ""
	}
	return store.Stored(l.oid).Newer
}

func (l Layout) endedTable() string { return l.gens[l.deltaStart()-1].Stored(l.oid).Ended }

// ended returns a FROM item for the table Ended, with the current names of the key columns.
func (l Layout) ended() string {
	if l.deltaStart() == len(l.gens) {
		return l.endedTable()
	}
	return fmt.Sprintf("(FROM %s AS e(%shi, m))", l.endedTable(), list("c%d, ", l.keys()))
}

func (l Layout) deltaTables() []string {
	tables := []string{l.endedTable()}
	for _, store := range l.liveStores() {
		if newer := l.newer(store); newer != "" {
			tables = append(tables, newer)
		}
	}
	return tables
}

// current returns a SELECT of the current rows, compacted or not.
func (l Layout) current() string {
	if l.deltaRows == 0 {
		return "FROM " + l.base()
	}
	return l.currentWithDeltas()
}

func (l Layout) currentWithDeltas() string {
	g := l.generation()
	return l.withDeltasIn("current", g, l.base(), l.gather(g, "lo, m", l.newer), l.ended())
}

// withDeltas renders a fragment of deltas.sql for the rows in one generation's storage.
func (l Layout) withDeltas(name string, store *Generation) string {
	return l.withDeltasIn(name, store, store.Stored(l.oid).Base, l.newer(store), l.ended())
}

// withDeltasIn is like withDeltas for other relations with the columns of store, such as views of the first merges.
func (l Layout) withDeltasIn(name string, store *Generation, base, newer, ended string) string {
	return deltaFragment(name, "base", base, "newer", newer, "ended", ended, "key", l.keys(), "shared", len(store.Shared) > 0,
		"endedKey", l.keyColumns(l.generation(), "k"), "newerKey", l.keyColumns(store, "k"), "sameKey", l.sameKey(store, "e"))
}

// uncompactedIn returns a FROM item for the versions in a generation's storage that are outside its history table. hi is
// NULL for current versions.
func (l Layout) uncompactedIn(store *Generation) string {
	if !l.hasDeltas(store) {
		return "(SELECT *, NULL::UBIGINT AS hi FROM " + store.Stored(l.oid).Base + ")"
	}
	return "(" + l.withDeltas("uncompacted", store) + ")"
}

// uncompacted is like uncompactedIn for all versions of a generation, including those in shared storage.
func (l Layout) uncompacted(g *Generation) string {
	if !slices.ContainsFunc(l.stores(g), l.hasDeltas) {
		return "(SELECT *, NULL::UBIGINT AS hi FROM " + l.baseOf(g) + ")"
	}
	// The deltas may also end rows that a later generation has copied, but only after the time of g.
	return "(" + l.withDeltasIn("uncompacted", g, l.baseOf(g), l.gather(g, "lo, m", l.newer), l.ended()) + ")"
}

// keyValues returns the key of a row of store in comparable form.
func (l Layout) keyValues(store *Generation, alias string) (values []string) {
	g := l.generation()
	for _, k := range l.keys() {
		value := l.value(store, g, alias+".", k)
		if slices.Contains(l.large(g), k) {
			value = compared(value, g.Types[k])
		}
		values = append(values, value)
	}
	return values
}

// sameKey compares the key of a row b of store with that of another row, which has the current key columns.
func (l Layout) sameKey(store *Generation, other string) string {
	conditions := l.keyValues(store, "b")
	for i, value := range l.keyValues(l.generation(), other) {
		conditions[i] += " = " + value
	}
	return strings.Join(conditions, " AND ")
}

// keyColumns is a select list of keyValues, under the current names of the key columns.
func (l Layout) keyColumns(store *Generation, alias string) string {
	columns := l.keyValues(store, alias)
	for i, k := range l.keys() {
		columns[i] += fmt.Sprintf(" AS c%d", k)
	}
	return strings.Join(columns, ", ")
}
