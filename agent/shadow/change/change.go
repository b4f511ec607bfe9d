// Package change defines the data types of change capture: relations, rows and changes. capture produces them, ingest
// passes them on, and shadow stores them.
package change

import (
	"os"
	"slices"
	"time"

	"foreshadow/sql/history"
)

// Identity is a replica identity, which determines the columns of an old row that the primary sends.
type Identity byte

// The replica identities, as in pg_class.relreplident.
const (
	IdentityDefault Identity = 'd'
	IdentityNothing Identity = 'n'
	IdentityFull    Identity = 'f'
	IdentityIndex   Identity = 'i'
)

// Column is a column of a relation. Key columns identify a row in the stream. Under IdentityFull, all columns do. Key
// then marks the primary key only if the catalog was read in time, so treat it as a hint.
type Column struct {
	Name        string
	TypeOID     uint32
	TypMod      int32
	TypeName    string // from format_type, for types that only the primary knows
	Key         bool
	AttNum      int16   // attribute number, which survives a rename; 0 if unknown
	Missing     *string // value in rows that predate ADD COLUMN ... DEFAULT; nil is NULL
	Rewrite     bool    // the values of older rows cannot be derived from the stream or the catalog
	WasExcluded bool    `json:"-"` // source.exclude has kept some of its values from being captured
}

// Relation is one version of a table's definition, also called its shape. Version counts from 1 for each OID.
type Relation struct {
	OID      uint32
	Schema   string
	Name     string
	Identity Identity
	Columns  []Column
	Version  int32
	Trace    *Trace // nil if the catalog could not be read in time
	// KeyConstraint is the OID of the primary key's constraint under IdentityFull, if that is certain to keep keys unique
	// after each row change. It comes only from the catalog.
	KeyConstraint uint32 `json:"-"`
	// Later is a later read of the catalog. It is set if the columns' AttNum is unknown and the table still existed.
	Later *Relation `json:"-"`
	// Generated lists the generated columns. They come only from the catalog, not from the stream.
	Generated []Generated `json:"-"`
}

// Lineage is the recorded schema history of a table, which may have been dropped.
type Lineage struct {
	OID           uint32
	Shapes        []Relation // oldest first
	FormerParents []uint32   // the tables from which it was detached, or from which it no longer inherits
}

// Generated is a generated column. Expression is a hash of its expression that survives column renames.
type Generated struct {
	AttNum     int16
	Name       string
	Expression int64
}

// Trace is catalog evidence of row changes that are not in the stream.
type Trace struct {
	File    uint32           // the table's file node, which changes with every rewrite
	Width   int16            // how many columns the table ever had
	Changed map[int16]uint32 // by attribute number, the transaction that last altered the column
}

// Value is a column value in PostgreSQL's text format, or in binary format if State is Binary.
type Value struct {
	Text  []byte
	State State
	Size  uint32 // size of the file if State is InFile
}

// Weight returns the value's cost against buffer limits: its bytes in memory plus a sixteenth of its bytes on disk.
func (v *Value) Weight() int { return len(v.Text) + int(v.Size)/16 }

// State distinguishes a value from NULL and from values that the stream omitted.
type State uint8

// The states. Unchanged is a TOASTed value that the primary did not resend. NotSent is a column outside the old key.
// Binary occurs only in copies. For InFile, Text names a file with the value, which the consumer must remove.
const (
	Null State = iota
	Set
	Unchanged
	NotSent
	Binary
	InFile
)

// Op is the kind of a change.
type Op uint8

// Message is a logical message, and DDL is one from the event trigger. For both, Change.After holds prefix and content.
const (
	Insert Op = iota + 1
	Update
	Delete
	Truncate
	Message
	DDL
)

// Statement is a schema change reported by the event trigger. Text is the client's whole query string, Objects are the
// qualified names of the created or altered objects, and Path is the session's search_path.
type Statement struct {
	At      time.Time
	XID     uint32
	Tag     string
	Text    string
	Objects []string
	Path    string
}

// DDLPrefix is the prefix of the messages that deploy/sql/event_trigger.sql sends.
const DDLPrefix = "foreshadow.ddl"

// String returns the name that the change log shows.
func (o Op) String() string {
	return [...]string{"", "insert", "update", "delete", "truncate", "message", "ddl"}[o]
}

// Change is one row's change, or a message, which has no relation. Before is nil when the stream sent no old row.
type Change struct {
	Op       Op
	Relation *Relation
	Before   []Value
	After    []Value
	Seq      int64 // index within the transaction, from 0
}

// RemoveFiles removes the value files of a change that will not be stored.
func (c *Change) RemoveFiles() {
	for _, v := range slices.Concat(c.Before, c.After) {
		if v.State == InFile {
			_ = os.Remove(string(v.Text))
		}
	}
}

// Extent is a range of pages in a table's file on the primary. To is exclusive; 0 means the end of the file.
type Extent struct{ File, From, To uint32 }

// Tx is a committed transaction or a part of one. Last is set on the part with the commit. A non-transactional message
// is a separate Tx without XID and CommitTime.
//
// CommitLSN lies within the commit record, and EndLSN just after it. CommitLSN is unique. A server has the transaction
// if the end of its WAL is beyond CommitLSN.
type Tx struct {
	XID        uint32
	FirstLSN   history.LSN // LSN of the first change
	CommitLSN  history.LSN // start of the commit record, or a message's last byte
	EndLSN     history.LSN // the LSN to confirm once the transaction is durable
	CommitTime time.Time
	Replicated bool // originated on another server; CommitTime approximates its arrival
	Stale      bool // its values may use Labels that were renamed before FirstLSN
	Changes    []Change
	Last       bool
}

// Labels holds the value texts that come from the primary's catalog: enum labels, and object names in regclass and
// similar types. The stream does not report their changes.
type Labels struct {
	LSN   history.LSN                  // changes after this LSN use these texts or newer ones
	Texts map[uint32]map[uint32]string // by type OID and value OID
	Made  map[uint32]ContainerType     // container types, by OID
	// Written holds, by OID, the transaction that wrote each enum label. It reveals a rename that was later undone.
	Written map[uint32]uint32
}

// ContainerType is a container type. Kind is a (array), c (composite), d (domain), r (range) or m (multirange).
type ContainerType struct {
	Kind byte
	Of   []uint32
	Atts []int16 `json:",omitempty"` // a composite's attribute numbers
}

// Member is a table's membership in a publication. Key changes whenever the table may have been out of the
// publication for a while; it is empty while the table is out.
type Member struct {
	Key  string
	From string // the previous key, if the agent moved the table without missing a change
	Left bool   // the publication omitted changes, and was corrected
}

// FirstUserOID is the first OID of user-defined objects.
const FirstUserOID = 16384

// Range describes a Parquet file with complete transactions from the change log.
type Range struct {
	Rows        int64
	First, Last history.LSN // commit LSNs
	From, To    time.Time   // earliest and latest commit time
	At          time.Time   // when Last was committed
	Stream      string      // timeline and LSN offset; LSNs of different streams are not comparable
	Broken      bool        // some changes before First may be missing
}
