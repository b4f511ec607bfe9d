// Package change holds the words of change capture: relations, rows and changes.
// capture produces them, ingest carries them, shadow stores them. It decides nothing.
package change

import (
	"os"
	"slices"
	"time"

	"foreshadow/sql/history"
)

// Identity says which columns of an old row the primary sends.
type Identity byte

// The replica identities, as in pg_class.relreplident.
const (
	IdentityDefault Identity = 'd'
	IdentityNothing Identity = 'n'
	IdentityFull    Identity = 'f'
	IdentityIndex   Identity = 'i'
)

// Column is one column of a relation. Key columns identify a row in the change stream; under IdentityFull the whole
// row does, and they are those of the primary key, as far as the catalog told it in time: nothing may rest on them
// then.
type Column struct {
	Name     string
	TypeOID  uint32
	TypMod   int32
	TypeName string // format_type's text, for types that only the primary knows
	Key      bool
	AttNum   int16   // the column's number in the catalog, which survives a rename; 0 when not known
	Missing  *string // what rows older than the column hold, as ADD COLUMN ... DEFAULT left it; nil is NULL
	Rewrite  bool    // older rows may hold values that neither the stream nor the catalog tells
}

// Relation is one version of a table's shape. Version counts up from 1 each time the shape of the same OID changes.
type Relation struct {
	OID      uint32
	Schema   string
	Name     string
	Identity Identity
	Columns  []Column
	Version  int32
	Trace    *Trace  // nil where the catalog could not be asked in time
	Later    []int16 // where the columns' numbers are not known: those that the catalog showed some time later
	// the generated columns, of which the stream tells nothing; only a look at the catalog has them
	Generated []Generated `json:"-"`
}

// Lineage is what capture has recorded of a table's past, including tables that were dropped.
type Lineage struct {
	OID           uint32
	Shapes        []Relation // oldest first
	FormerParents []uint32   // the tables from which it was detached, or from which it no longer inherits
}

// Generated is a column that PostgreSQL computes from others. Expression is a hash of how, which outlives a rename of
// these.
type Generated struct {
	AttNum     int16
	Name       string
	Expression int64
}

// Trace is what the catalog tells of changes to a table's rows that are not in the stream.
type Trace struct {
	File    uint32           // where the rows are: somewhere else after every rewrite
	Width   int16            // how many columns the table ever had
	Changed map[int16]uint32 // for each column's number, the transaction that last changed its description
}

// Value is one column's value in PostgreSQL's text form, or in its binary form where the state says so.
type Value struct {
	Text  []byte
	State State
	Size  uint32 // of the text in the file, where the state is InFile
}

// Weight is what a value adds to what is bounded until it is stored: its bytes in memory, and a sixteenth of those in a
// file, as there is more disk.
func (v *Value) Weight() int { return len(v.Text) + int(v.Size)/16 }

// State tells a value from a NULL and from what the stream did not say.
type State uint8

// The states. Unchanged is a large value that the primary did not send again; NotSent is a column outside the old key.
// Binary is only in a copy. InFile is a large value whose text is in the file that Text names, which whoever stores it
// removes.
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

// The operations. Message is a logical message, DDL one that tells of a change of the schema; their prefix and content
// stand in After.
const (
	Insert Op = iota + 1
	Update
	Delete
	Truncate
	Message
	DDL
)

// Statement is a change of the schema as the event trigger told it. Text is all that the client sent with it; Objects
// are the qualified names of what was made or altered, Path the session's search_path.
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

// String gives the name that the change log shows.
func (o Op) String() string {
	return [...]string{"", "insert", "update", "delete", "truncate", "message", "ddl"}[o]
}

// Change is one row's change, or a message, which has no relation. Before is nil when the stream sent no old row.
type Change struct {
	Op       Op
	Relation *Relation
	Before   []Value
	After    []Value
	Seq      int64 // place within the transaction, from 0
}

// RemoveFiles removes the large values of a change that nobody will store.
func (c *Change) RemoveFiles() {
	for _, v := range slices.Concat(c.Before, c.After) {
		if v.State == InFile {
			_ = os.Remove(string(v.Text))
		}
	}
}

// Extent is a stretch of a table's file on the primary, in pages. To is not in it; 0 stands for the end, wherever that
// is.
type Extent struct{ File, From, To uint32 }

// Tx is a committed transaction, or a part of one: Last is set on the part that carries the commit. A message that
// belongs to no transaction comes as one of its own, with neither XID nor CommitTime.
//
// CommitLSN lies within the record that ended it, EndLSN after that record, where the next one may begin. So no two
// transactions have the same CommitLSN, and the log has a transaction if it ends after its CommitLSN.
type Tx struct {
	XID        uint32
	FirstLSN   history.LSN // of its first change
	CommitLSN  history.LSN // orders transactions: where the commit's record begins, or a message's last byte
	EndLSN     history.LSN // the position to confirm once the transaction is durable
	CommitTime time.Time
	Replicated bool // another server committed it first; CommitTime is about when it came to this one
	Stale      bool // its values may have texts that the catalog had before FirstLSN
	Changes    []Change
	Last       bool
}

// Labels are the texts that the primary's catalog gives to values: those of enums, and the names of objects in
// regclass and its kin. They change without a word in the stream.
type Labels struct {
	LSN   history.LSN                  // no change after it has an older text
	Texts map[uint32]map[uint32]string // by type, and by the value's number
	Made  map[uint32]Made              // the types that are made of others
	// by the number of an enum's value, the transaction that wrote its label: another one may have put the same text back
	Written map[uint32]uint32
}

// Made is a type that is made of others: Kind is a for an array, c for a composite, d for a domain, r for a range, m
// for a multirange.
type Made struct {
	Kind byte
	Of   []uint32
	Atts []int16 `json:",omitempty"` // the numbers of a composite's attributes, which stay when others come and go
}
