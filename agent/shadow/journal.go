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

// The kinds of a journal's record; segments hold the numbers, which are never used for anything else. Those above are
// of package measurements.
const (
	journalLogged  uint8 = iota // a change that only the log holds
	journalApplied              // a change that the tables hold too
	journalEvent                // anything else that changes the shadow, as the JSON of an event
	journalState                // a table's state when the segment was sealed
)

// event is what the journal tells beside changes. One field is set.
type event struct {
	Shape   *change.Relation  `json:",omitempty"` // a new shape of a table
	Meta    map[string]string `json:",omitempty"`
	Gap     *Gap              `json:",omitempty"`
	Follow  *history.LSN      `json:",omitempty"` // a new slot's first position
	Lose    *uint32           `json:",omitempty"` // a table whose rows are not known any more
	Reshape *reshaped         `json:",omitempty"`
	Drop    *dropped          `json:",omitempty"`
	Load    *loaded           `json:",omitempty"`
	Expire  *expired          `json:",omitempty"`
	Left    *left             `json:",omitempty"`
	Pin     *Pin              `json:",omitempty"`
	Renew   *renewed          `json:",omitempty"`
	Relabel *table.Relabeling `json:",omitempty"`
	Values  []archive.File    `json:",omitempty"` // of large values
}

// reshaped is a table's change to another shape, after which its rows may not be known.
type reshaped struct {
	OID     uint32
	Version int32
	Lost    bool       `json:",omitempty"`
	In      table.Mark // since when it surely has that shape
}

// dropped is the end of a table.
type dropped struct {
	OID uint32
	At  history.LSN
}

// loaded is a table's finished copy. Its rows are in a file of their own or, of a small table, here.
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
	Rows    []byte `json:",omitempty"` // packed, one after the other; without a File
}

// expired is the end of a part of a table's past, of the last rows that were known of it too or, if the table is gone, of all
// that there was.
type expired struct {
	OID  uint32
	UpTo table.Mark
	Gone bool `json:",omitempty"`
	Lost bool `json:",omitempty"`
}

// happen notes an event in the journal, in which it stands once the transaction ends.
func (d *state) happen(e event) error {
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
	d.happened = append(d.happened, record{d.pos.N, b})
	return nil
}

// record is an event with its number.
type record struct {
	n    int64
	text []byte
}

// writeEvents puts what has happened into the journal, in one statement.
func (d *state) writeEvents() error {
	if len(d.happened) == 0 {
		return nil
	}
	w, err := d.w.Values([]string{"n", "text"}, []string{"BIGINT", "BLOB"})
	if err != nil {
		return err
	}
	defer w.Close()
	for _, e := range d.happened {
		duckdb.Set(w.Appender, 0, e.n)
		w.Blob(1, e.text)
		if err := w.Next(); err != nil {
			return err
		}
	}
	d.happened = nil
	if err := w.Flush(); err != nil {
		return err
	}
	return d.w.Exec(fmt.Sprintf("INSERT INTO journal (n, kind, row_after) SELECT n, %d, text FROM %s", journalEvent,
		w.SQL("e")))
}
