// Package table stores one captured table in DuckDB: its current rows, their history, and its name and columns over
// time. It merges changes and generates the SQL that reads the table as of any time. agent/shadow supplies the
// connection and the change log, and handles locking, transactions and files.
package table

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
)

// Table is the state of one captured table. It is stored as JSON, in the same transaction as the data it describes.
type Table struct {
	OID         uint32
	Version     int32        // definition of the current generation
	Gens        []Generation // oldest first; the last one is current
	Synced      bool         // the current generation holds the table's rows
	Since       history.LSN
	SinceTime   time.Time
	Filter      *Filter     `json:",omitempty"`
	Await       []Xact      `json:",omitempty"` // transactions that the next copy must see
	Dropped     history.LSN `json:",omitempty"`
	DroppedTime time.Time
	Note        string `json:",omitempty"`
	Unknown     int64  `json:",omitempty"`        // values that were not sent and could not be found
	Delta       int64  `json:"Pending,omitempty"` // rows in the delta tables
	Merges      int64  `json:",omitempty"`        // merges into the delta tables since the last copy
	// DeltaGen is the generation in which the delta rows began to accumulate; 0 means the current one.
	DeltaGen int `json:",omitempty"`
	// KeyConstraint is set while merges use the primary key of a table with REPLICA IDENTITY FULL.
	KeyConstraint uint32 `json:",omitempty"`
	// MergedN is the last merged journal record, if this table is ahead of others.
	MergedN  int64           `json:"FoldedN,omitempty"`
	Parts    Memberships     `json:",omitempty"`
	Octal    bool            `json:",omitempty"` // contains invalid UTF-8
	AsText   []string        `json:",omitempty"` // columns with a value that their DuckDB type cannot hold
	Large    []string        `json:",omitempty"` // columns, of any version, with references to large values
	Lost     *lost           `json:",omitempty"` // set while the rows are unknown
	Gaps     gaps            `json:",omitempty"` // past periods in which the rows are unknown
	Member   string          `json:",omitempty"` // key of its publication membership
	Expired  history.LSN     `json:",omitempty"` // changes up to this LSN have expired
	Before   history.LSN     `json:",omitempty"` // changes up to this LSN belong to an earlier table with the same OID
	Away     []OffloadedFile `json:",omitempty"` // offloaded history, oldest first
	Left     history.LSN     `json:",omitempty"` // versions that ended by this LSN are in OffloadedFile
	Unlogged bool            `json:",omitempty"` // a materialized view or an unlogged table
	Unfilled bool            `json:",omitempty"` // an unpopulated materialized view
	Renewed  Mark            // when the rows were last reread
	Trace    *change.Trace   `json:",omitempty"` // last catalog trace of the current definition
	Epochs   Epochs          // oldest first
	// Held lists the states before Since that pins keep readable.
	Held []HeldState `json:",omitempty"`
	// Generated lists the generated columns, which are not stored.
	Generated []Generated `json:",omitempty"`
	// Erased lists the erasures from the history, oldest first.
	Erased []Erased `json:",omitempty"`
	// Shaped is the transaction that first delivered the current definition in a session.
	Shaped *Xact `json:",omitempty"`

	Shapes  *Shapes // all definitions; stored separately
	Used    Mark    // last transaction or renewal with the current definition, in this process
	Changed bool    // modified since it was last stored

	seen       storage     // see SourceChanged
	revision   uint64      // see Revision; 0 = not assigned
	rows       int64       // last counted rows of Base, in this process
	compaction *Compaction // last started compaction, in this process
	fetchRows  int         // row limit of the next fetch; 0 = firstFetch

	streamedConstraint uint32 // the KeyConstraint of the last relation message, in this process
}

// storage holds the state on which the SELECT of the current rows of a table or its parents depends.
type storage struct {
	generations, memberships, left int
	version                        int32
	synced, unfilled               bool
	dropped                        history.LSN
}

// SourceChanged reports whether the SELECT of the current rows may have changed since the last call.
func (t *Table) SourceChanged() bool {
	before := t.seen
	t.seen = storage{len(t.Gens), len(t.Parts), 0, t.Version, t.Synced, t.Unfilled, t.Dropped}
	for _, p := range t.Parts {
		if p.Out != (Mark{}) {
			t.seen.left++
		}
	}
	return t.seen != before
}

// Shapes lists a table's definitions. The first is version 1.
type Shapes []change.Relation

// Generation is one set of storage tables; a column change or a new copy starts the next. Its columns are c0, c1, ...
// in definition order. lo and hi are the commits that created and ended a row version.
type Generation struct {
	N       int
	Version int32
	Types   []string // DuckDB type of each column
	// Shared lists the earlier generations that store some of its rows, oldest first. Sources is set if there are any.
	Shared  []int          `json:",omitempty"`
	Sources []ColumnSource `json:",omitempty"`
	// Replaced is the LSN of the copy that began the generation, if the rows that it ended were not moved to the history.
	Replaced history.LSN `json:",omitempty"`
}

// Stored names a generation's DuckDB tables. Base holds the current rows and Past their history. Tables with a key also
// have the delta tables Newer, for uncompacted versions, and Ended, for ended keys. View shows the current rows.
type Stored struct{ Base, Past, Newer, Ended, View string }

// Stored names a generation's tables.
func (g *Generation) Stored(oid uint32) Stored {
	n := fmt.Sprintf("%d_%d", oid, g.N)
	return Stored{"b" + n, "h" + n, "n" + n, "e" + n, "v" + n}
}

// Filter is the snapshot of a table copy, and so identifies the transactions that the copy includes, up to LSN.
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

// gap is a period in which a table's rows are unknown: after From and before To.
type gap struct{ From, To Mark }

type gaps []gap

// at returns the gap that contains a point in time, or nil.
func (all gaps) at(a history.AsOf) *gap {
	for i := range all {
		if g := &all[i]; !atOrBefore(a, g.From) && !atOrAfter(a, g.To) {
			return g
		}
	}
	return nil
}

// lost records since when a table's rows are unknown. If the columns turn out to be unchanged, this is after Stored.
// Otherwise it is after Looked, the last poll with the old columns, because they may have changed unnoticed before
// Stored. Missed is true if the stream missed changes.
type lost struct {
	Stored, Looked Mark
	Missed         bool `json:",omitempty"`
}

// NewTable returns a table without storage.
func NewTable(oid uint32, s *Shapes) *Table { return &Table{OID: oid, Shapes: s} }

// Shape returns the current definition.
func (t *Table) Shape() *change.Relation { return t.ShapeVersion(t.Version) }

// Latest returns the current definition or, before the first copy, the last streamed one. It returns nil if none
// exists.
func (t *Table) Latest() *change.Relation {
	if version := cmp.Or(t.Version, int32(len(*t.Shapes))); version > 0 {
		return t.ShapeVersion(version)
	}
	return nil
}

// Had reports whether the table has or had a name.
func (t *Table) Had(schema, name string) bool {
	had := func(rel *change.Relation) bool { return rel.Schema == schema && rel.Name == name }
	return slices.ContainsFunc(t.Epochs, func(e Epoch) bool { return had(t.ShapeVersion(e.Version)) }) ||
		len(t.Epochs) == 0 && len(*t.Shapes) > 0 && had(t.Latest())
}

// ShapeVersion returns the definition with a version number.
func (t *Table) ShapeVersion(version int32) *change.Relation { return &(*t.Shapes)[version-1] }

// Lose marks the rows as unknown until they are copied again. stored is the last commit, and looked is the last catalog
// poll that showed the current definition.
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

// BackdateLoss moves the start of a loss back to a catalog poll.
func (t *Table) BackdateLoss(looked Mark) {
	if in := t.Epochs.Last().In; in.After(looked) {
		looked = in
	}
	if t.Lost.Stored.After(looked) {
		t.Lost.Stored, t.Lost.Looked = looked, looked
	}
}

// SetLogged records that the table became logged or unlogged after the catalog poll looked. It reports whether the
// table had known rows, which are now unknown.
func (t *Table) SetLogged(logged bool, looked Mark) (had bool) {
	if had = t.Synced; had {
		last := t.lastSeen(looked)
		if logged { // its rows date from the last renewal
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

// maxAwaited is the number of transactions that a copy is checked against. Fewer can be streamed but invisible at once.
const maxAwaited = 1000

// AwaitTx records a transaction that changed the table before its copy.
func (t *Table) AwaitTx(tx *change.Tx) {
	if n := len(t.Await); n == 0 || t.Await[n-1].LSN != tx.CommitLSN {
		t.Await = append(t.Await[max(0, n-maxAwaited):], Xact{tx.CommitLSN, tx.XID})
	}
}

// Holds reports whether the copy already includes a transaction's changes.
func (f *Filter) Holds(lsn history.LSN, xid uint32) bool {
	if f == nil || lsn > f.LSN {
		return false
	}
	if int32(xid-f.Xmin) < 0 {
		return true
	}
	return int32(xid-f.Xmax) < 0 && !slices.Contains(f.Xip, xid)
}

// NoteOctal records that the table contains invalid UTF-8, if found is set.
func (t *Table) NoteOctal(found bool) {
	if found && !t.Octal {
		t.Octal, t.Changed = true, true
	}
}

// Current returns the generation that has the current rows.
func (t *Table) Current() *Generation { return &t.Gens[len(t.Gens)-1] }

// Stored names the current generation's tables.
func (t *Table) Stored() Stored { return t.Current().Stored(t.OID) }

// Writer changes a table in the transaction that is open on its connection.
type Writer struct {
	t    *Table
	conn *duckdb.Conn
}

// Writer returns a Writer that uses a connection.
func (t *Table) Writer(conn *duckdb.Conn) Writer {
	t.revision = 0
	return Writer{t, conn}
}

var revisions atomic.Uint64

// Revision returns a number that changes whenever the table's rows may have changed. It is never 0 and never reused.
func (t *Table) Revision() uint64 {
	if t.revision == 0 {
		t.revision = revisions.Add(1)
	}
	return t.revision
}

// History reads a table as of a point in time.
type History struct {
	t   *Table
	log Log
}

// History returns the table's History.
func (t *Table) History(log Log) History { return History{t, log} }
