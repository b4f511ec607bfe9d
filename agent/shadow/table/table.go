// Package table is one captured table in DuckDB: its current rows, the versions that they replaced, and its name and
// columns over time. It merges changes into them and gives the SQL that reads them, as of any time. agent/shadow calls
// it, with the connection to write with and what it must know of the log; it has no lock, transaction or file of its
// own.
package table

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
)

// Table is what the shadow keeps of one captured table; it is stored as JSON and changes only together with what it
// describes.
type Table struct {
	OID         uint32
	Version     int32        // the shape of the current generation
	Gens        []Generation // oldest first; the last one is current
	Synced      bool         // the current generation holds the table's rows
	Since       history.LSN
	SinceTime   time.Time
	Filter      *Filter     `json:",omitempty"`
	Await       []Xact      `json:",omitempty"` // transactions that the copy to come must see
	Dropped     history.LSN `json:",omitempty"`
	DroppedTime time.Time
	Note        string `json:",omitempty"`
	Unknown     int64  `json:",omitempty"`        // values that were not sent and could not be found
	Delta       int64  `json:"Pending,omitempty"` // changes that are merged and not compacted
	Merges      int64  `json:",omitempty"`        // how many there were beside it since its copy
	// the last number of the journal that is merged, where others stand further back
	MergedN  int64         `json:"FoldedN,omitempty"`
	Parts    []part        `json:",omitempty"` // oldest first
	Octal    bool          `json:",omitempty"` // it has text that is no UTF-8
	AsText   []string      `json:",omitempty"` // columns with a value that their DuckDB type cannot hold
	Large    []string      `json:",omitempty"` // columns, of any shape, with references to large values
	Lost     *lost         `json:",omitempty"` // since when the rows are not known, while they are not
	Gaps     []gap         `json:",omitempty"` // stretches of time in which the rows are not known
	Member   string        `json:",omitempty"` // the key of its place in a publication
	Expired  history.LSN   `json:",omitempty"` // changes up to it are not kept any more
	Before   history.LSN   `json:",omitempty"` // changes up to it are of another table, which had the number before
	Away     []Away        `json:",omitempty"` // oldest first
	Left     history.LSN   `json:",omitempty"` // versions that had ended up to it are in Away
	Unlogged bool          `json:",omitempty"` // a materialized view or an unlogged table
	Unfilled bool          `json:",omitempty"` // a materialized view without data
	Renewed  Mark          // when the rows were last read again, where the log does not tell all of their changes
	Trace    *change.Trace `json:",omitempty"` // as the catalog last showed it with the current shape
	Epochs   Epochs        // oldest first
	// the generated columns, which the table's rows do not have
	Generated []Generated `json:",omitempty"`
	// the transaction that the current shape first came with, in a session
	Shaped *Xact `json:",omitempty"`

	Shapes  *Shapes // every one that the table had; they are stored apart
	Used    Mark    // the last transaction or reading whose rows came in the current shape, of this process
	Changed bool    // since the state was last stored

	seen       storage     // see Turned
	rows       int64       // of Base when they were last counted, by this process
	compaction *Compaction // the last one that began, of this process
	fetchRows  int         // how many rows the next fetch of unchanged values may take; 0 is firstFetch
}

// storage is what the SELECT of the current rows depends on, of a table and of those that it is a part of.
type storage struct {
	generations, memberships, left int
	version                        int32
	synced, unfilled               bool
	dropped                        history.LSN
}

// Turned says that this may be another SELECT than when it was last asked.
func (t *Table) Turned() bool {
	before := t.seen
	t.seen = storage{len(t.Gens), len(t.Parts), 0, t.Version, t.Synced, t.Unfilled, t.Dropped}
	for _, p := range t.Parts {
		if p.Out != (Mark{}) {
			t.seen.left++
		}
	}
	return t.seen != before
}

// Shapes are a table's names and columns: the first one is version 1.
type Shapes []change.Relation

// Generation is one generation of a table's storage, as Stored names it. Its columns are c0, c1, ... in the order of
// the shape; lo and hi are the commits that made and ended a version.
type Generation struct {
	N       int
	Version int32
	Types   []string // DuckDB's, column by column
}

// Stored are a generation's tables in DuckDB: Base has the current rows, Past the versions that they replaced. Where
// rows have keys, versions that are not compacted yet stand in Newer, and the keys of those that have ended meanwhile in
// Ended; View is a view of the current rows, whatever is compacted of them.
type Stored struct{ Base, Past, Newer, Ended, View string }

// Stored names a generation's tables.
func (g *Generation) Stored(oid uint32) Stored {
	n := fmt.Sprintf("%d_%d", oid, g.N)
	return Stored{"b" + n, "h" + n, "n" + n, "e" + n, "v" + n}
}

// Filter says which transactions a table's copy already holds: those visible in the snapshot it was read in.
// It matters only for commits at or before LSN.
type Filter struct {
	LSN        history.LSN
	Xmin, Xmax uint32
	Xip        []uint32
}

// Xact is a transaction.
type Xact struct {
	LSN history.LSN
	XID uint32
}

// gap is a stretch in which a table's rows are not known: after From, before To.
type gap struct{ From, To Mark }

// lost is since when a table's rows are not known: after Stored, if its columns turn out to be the same as before;
// otherwise after Looked, when they were last seen so, because what changed them can have come before Stored without
// being noticed. Missed says that changes passed the log by.
type lost struct {
	Stored, Looked Mark
	Missed         bool `json:",omitempty"`
}

// NewTable is a table of which nothing is known yet but its shapes, if any.
func NewTable(oid uint32, s *Shapes) *Table { return &Table{OID: oid, Shapes: s} }

// Shape is the current one.
func (t *Table) Shape() *change.Relation { return t.ShapeVersion(t.Version) }

// Latest is the current shape or, before the first copy, that of the last change; nil if there is none.
func (t *Table) Latest() *change.Relation {
	if version := cmp.Or(t.Version, int32(len(*t.Shapes))); version > 0 {
		return t.ShapeVersion(version)
	}
	return nil
}

// Had says that the table has or had a name.
func (t *Table) Had(schema, name string) bool {
	had := func(rel *change.Relation) bool { return rel.Schema == schema && rel.Name == name }
	return slices.ContainsFunc(t.Epochs, func(e Epoch) bool { return had(t.ShapeVersion(e.Version)) }) ||
		len(t.Epochs) == 0 && len(*t.Shapes) > 0 && had(t.Latest())
}

// ShapeVersion is the shape with a number.
func (t *Table) ShapeVersion(version int32) *change.Relation { return &(*t.Shapes)[version-1] }

// Lose says that the rows are not known from now on, until they are copied again. stored is the last commit, looked
// the last look at the catalog that showed the current shape.
func (t *Table) Lose(stored, looked Mark) {
	if t.Synced && t.Lost == nil {
		since := Mark{LSN: t.Since, Time: t.SinceTime}
		if since.LSN > stored.LSN { // nothing has been committed since the first copy
			stored = since
		}
		for _, m := range []Mark{looked, t.Used} {
			if m.LSN > since.LSN {
				since = m
			}
		}
		if since.LSN > stored.LSN {
			since = stored
		}
		t.Lost = &lost{Stored: stored, Looked: since}
	}
	t.Synced, t.Changed = false, true
}

// Doubt says of rows that were lost that they have not been known since a look at the catalog already.
func (t *Table) Doubt(looked Mark) {
	if in := t.Epochs.Last().In; in.After(looked) {
		looked = in
	}
	if t.Lost.Stored.After(looked) {
		t.Lost.Stored, t.Lost.Looked = looked, looked
	}
}

// SetLogged says that the log has the table's changes from now on, or has them no more; looked is the last look at the
// catalog before that. It says whether there are rows that are not known from now on.
func (t *Table) SetLogged(logged bool, looked Mark) (had bool) {
	if had = t.Synced; had {
		last := t.lastSeen(looked)
		if logged { // what it had is from when it was last read
			last = t.Renewed
			if t.Used.After(last) {
				last = t.Used
			}
		}
		t.Lost = &lost{Stored: last, Looked: last, Missed: true}
	}
	t.Synced, t.Unlogged, t.Unfilled, t.Changed, t.Note = false, !logged, false, true, ""
	if !logged {
		t.Note = unlogged
	}
	return had
}

// found ends the stretch in which a table's rows were not known, with a copy that has these columns.
func (t *Table) found(old, now *change.Relation, at Mark) *gap {
	if t.Lost == nil {
		return nil
	}
	g := gap{From: t.Lost.Looked, To: at}
	if SameShape(old, now) && !t.Lost.Missed {
		g.From = t.Lost.Stored
	}
	t.Lost, t.Gaps = nil, append(t.Gaps, g)
	return &g
}

// awaited is how many transactions a copy is held against: more than can be in the log at a time without being visible.
const awaited = 1000

// AwaitTx notes a transaction that changed a table whose copy is still to come.
func (t *Table) AwaitTx(tx *change.Tx) {
	if n := len(t.Await); n == 0 || t.Await[n-1].LSN != tx.CommitLSN {
		t.Await = append(t.Await[max(0, n-awaited):], Xact{tx.CommitLSN, tx.XID})
	}
}

// Holds says whether a transaction's changes are already in the copy.
func (f *Filter) Holds(lsn history.LSN, xid uint32) bool {
	if f == nil || lsn > f.LSN {
		return false
	}
	if int32(xid-f.Xmin) < 0 {
		return true
	}
	return int32(xid-f.Xmax) < 0 && !slices.Contains(f.Xip, xid)
}

// Current is the generation that has the current rows.
func (t *Table) Current() *Generation { return &t.Gens[len(t.Gens)-1] }

// Stored names what the current generation consists of.
func (t *Table) Stored() Stored { return t.Current().Stored(t.OID) }

// Writer changes a table in the transaction that is open on its connection.
type Writer struct {
	*Table
	w *duckdb.Conn
}

// Writer gives what changes the table, through a connection.
func (t *Table) Writer(w *duckdb.Conn) Writer { return Writer{t, w} }

// History answers what a table was like at a time.
type History struct {
	*Table
	log Log
}

// History gives what answers for the past.
func (t *Table) History(log Log) History { return History{t, log} }
