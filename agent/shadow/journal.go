package shadow

import (
	"encoding/json"
	"fmt"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// The kinds of journal records. Segments store these numbers, so never reuse one. Package measurements uses higher
// ones.
const (
	journalLogged  uint8 = iota // a change stored only in the change log
	journalApplied              // a change also applied to its table
	journalEvent                // any other state change, as the JSON of an event
	journalState                // a table's state when the segment was sealed
)

// event is a journal record other than a row change. Exactly one field is set.
type event struct {
	Shape   *change.Relation  `json:",omitempty"` // a new table definition
	Meta    map[string]string `json:",omitempty"`
	Gap     *Gap              `json:",omitempty"`
	Follow  *history.LSN      `json:",omitempty"` // a new slot's first LSN
	Lose    *uint32           `json:",omitempty"` // a table whose rows became unknown
	Reshape *reshaped         `json:",omitempty"`
	Drop    *dropped          `json:",omitempty"`
	Load    *loaded           `json:",omitempty"`
	Expire  *expired          `json:",omitempty"`
	Left    *offloaded        `json:",omitempty"`
	Pin     *Pin              `json:",omitempty"`
	Renew   *renewed          `json:",omitempty"`
	Relabel *table.Relabeling `json:",omitempty"`
	Values  []archive.File    `json:",omitempty"` // files of large values
}

// reshaped records that a table's definition changed, after which its rows may be unknown.
type reshaped struct {
	OID     uint32
	Version int32
	Lost    bool       `json:",omitempty"`
	In      table.Mark // when the new definition was first certain
}

type dropped struct {
	OID uint32
	At  history.LSN
}

// loaded records a finished table copy. Its rows are in File or, for a small table, in Rows.
type loaded struct {
	OID     uint32
	Version int32
	Gen     table.Generation
	LSN     history.LSN
	At      time.Time
	Filter  *table.Filter `json:",omitempty"`
	AsText  []string      `json:",omitempty"`
	Large   []string      `json:",omitempty"`
	File    archive.File
	Rows    []byte `json:",omitempty"` // concatenated packed rows
}

// expired records that history up to UpTo expired. Lost includes the last known rows, and Gone the whole table.
type expired struct {
	OID  uint32
	UpTo table.Mark
	Gone bool `json:",omitempty"`
	Lost bool `json:",omitempty"`
}

// addEvent queues an event, which is written to the journal when the transaction ends.
func (d *state) addEvent(e event) error {
	d.pos.N++
	if d.replaying {
		return nil
	}
	b, err := json.Marshal(e)
	if err != nil {
		return err
	}
	d.events = d.pos.N
	d.archive.Grow(len(b))
	d.queuedEvents = append(d.queuedEvents, record{d.pos.N, b})
	return nil
}

type record struct {
	n    int64
	text []byte
}

// writeEvents inserts the queued events into the journal in one statement.
func (d *state) writeEvents() error {
	if len(d.queuedEvents) == 0 {
		return nil
	}
	w, err := d.w.Values([]string{"n", "text"}, []string{"BIGINT", "BLOB"})
	if err != nil {
		return err
	}
	defer w.Close()
	for _, e := range d.queuedEvents {
		duckdb.Set(w.Appender, 0, e.n)
		w.Blob(1, e.text)
		if err := w.Next(); err != nil {
			return err
		}
	}
	d.queuedEvents = nil
	if err := w.Flush(); err != nil {
		return err
	}
	return d.w.Exec(fmt.Sprintf("INSERT INTO journal (n, kind, row_after) SELECT n, %d, text FROM %s", journalEvent,
		w.SQL("e")))
}
