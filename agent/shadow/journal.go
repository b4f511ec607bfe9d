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

// journal numbers changes and events, writes them in the writer's transaction, and tracks the position that they reach.
// Callers hold the writer lock.
type journal struct {
	file *dbFile

	pos          position
	stored       position    // as committed
	passed       history.LSN // see Passed
	polled       table.Mark  // when the catalog was last seen unchanged
	lastCommitAt time.Time   // when the last transaction arrived, or the process started
	open         bool        // a large transaction is partly appended

	out          *writer              // recreated after a rollback
	values       *archive.ValueWriter // large values of the open transaction
	queuedEvents [][]any              // events of the open transaction: record number and JSON
	events       int64                // record number of the last event
	deleted      int64                // journal records up to this number are deleted
}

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
	Reshape *table.Reshaping  `json:",omitempty"`
	Drop    *dropped          `json:",omitempty"`
	Load    *loaded           `json:",omitempty"`
	Expire  *expired          `json:",omitempty"`
	Left    *offloaded        `json:",omitempty"`
	Pin     *Pin              `json:",omitempty"`
	Renew   *renewed          `json:",omitempty"`
	Relabel *table.Relabeling `json:",omitempty"`
	Values  []archive.File    `json:",omitempty"` // files of large values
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
	Since   history.LSN   `json:",omitempty"` // see Load; 0 = no backlog
	File    archive.File
	Rows    []byte `json:",omitempty"` // concatenated packed rows
}

// expired records that history up to UpTo expired. Lost includes the last known rows, and Gone the whole table.
type expired struct {
	OID  uint32
	UpTo table.Mark
	Gone bool              `json:",omitempty"`
	Lost bool              `json:",omitempty"`
	Held []table.HeldState `json:",omitempty"`
}

// addEvent queues an event, which is written to the journal when the transaction ends.
func (j *journal) addEvent(e event) error {
	j.pos.N++
	if j.file.replaying {
		return nil
	}
	b, err := json.Marshal(e)
	if err != nil {
		return err
	}
	j.events = j.pos.N
	j.file.archive.Grow(len(b))
	j.queuedEvents = append(j.queuedEvents, []any{j.pos.N, b})
	return nil
}

// writeEvents inserts the queued events into the journal in one statement.
func (j *journal) writeEvents() error {
	if len(j.queuedEvents) == 0 {
		return nil
	}
	w, err := j.file.w.Values([]string{"n", "text"}, []string{"BIGINT", "BLOB"})
	if err != nil {
		return err
	}
	defer w.Close()
	if err := w.AddAll(j.queuedEvents); err != nil {
		return err
	}
	j.queuedEvents = nil
	return j.file.w.Exec(fmt.Sprintf("INSERT INTO journal (n, kind, row_after) SELECT n, %d, text FROM %s", journalEvent,
		w.SQL("e")))
}

// position describes what is stored. The change log has all changes up to Commit, and all WAL before End was received.
type position struct {
	archive.Place
	merged  history.LSN // all tables are merged up to this commit
	mergedN int64       // the same as a journal record number
}

// load reads the committed position.
func (j *journal) load() error {
	p, err := readPlace(j.file.w, 0)
	if err != nil {
		return err
	}
	j.pos = position{Place: p}
	err = duckdb.First(j.file.w.Rows("SELECT folded_lsn, folded_n, coalesce((SELECT max(n) FROM journal), 0) FROM position")).
		Scan(&j.pos.merged, &j.pos.mergedN, &j.events)
	j.stored = j.pos
	if p.Looked.LSN > j.polled.LSN {
		j.polled = p.Looked
	}
	return err
}

// saveEvents makes the large values of the open transaction durable and writes its events.
func (j *journal) saveEvents() error {
	if err := j.keepValues(j.values); err != nil {
		return err
	}
	j.values = nil
	return j.writeEvents()
}

// savePosition replaces the position in the open transaction. An updated row could crash DuckDB 1.5.6 after a lack of
// memory. The empty UPDATE only takes the lock that keeps the commit from overlapping with a checkpoint.
func (j *journal) savePosition() error {
	if err := j.file.w.Exec("UPDATE position SET n = 0 WHERE false; DELETE FROM position"); err != nil {
		return err
	}
	p := j.pos
	return j.file.w.Exec("INSERT INTO position VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)",
		uint64(p.Commit), uint64(p.End), p.Time, uint64(p.merged), p.Changes, p.Transactions, uint64(j.polled.LSN),
		j.polled.Time, p.N, p.mergedN, uint64(p.Proof))
}

func (j *journal) afterCommit() { j.open, j.stored = false, j.pos }

func (j *journal) discard() {
	j.closeWriter()
	j.values.Abort()
	j.values, j.queuedEvents, j.open = nil, nil, false
}

func (j *journal) openWriter() error {
	if j.out != nil {
		return nil
	}
	a, err := j.file.w.Appender("changes", changeColumns)
	if err != nil {
		return err
	}
	j.out = &writer{Appender: a}
	return nil
}

func (j *journal) closeWriter() {
	if j.out != nil {
		j.out.Close()
		j.out = nil
	}
}

// takeOver continues at the position that n has loaded from the reopened file.
func (j *journal) takeOver(n *journal) {
	j.pos, j.stored, j.events, j.deleted = n.pos, n.stored, n.events, 0
}

// beginLargeTransaction keeps the writer's transaction open across appends, until complete or discard.
func (j *journal) beginLargeTransaction() { j.open = true }

// complete moves the position past a transaction whose last part has been appended.
func (j *journal) complete(tx *change.Tx) {
	j.open = false
	j.pos.Commit, j.pos.End = tx.CommitLSN, tx.EndLSN
	if !tx.CommitTime.IsZero() { // a non-transactional message has no time and may not be resent
		j.pos.Proof, j.pos.Time, j.lastCommitAt = tx.CommitLSN, tx.CommitTime, time.Now()
	}
	j.pos.Transactions++
}

// restart moves the position to a new slot's first LSN.
func (j *journal) restart(from history.LSN) {
	// The first commit may be exactly at from.
	j.pos.Commit, j.pos.Proof, j.pos.End, j.pos.merged, j.passed = from-1, from-1, from, from, 0
}

// restore moves the position to a place of the archive, up to which everything is merged.
func (j *journal) restore(p archive.Place) {
	j.polled = p.Looked
	j.pos = position{Place: p, merged: p.Commit, mergedN: p.N}
}

// advance moves the position over WAL without changes. The next commit stores it.
func (j *journal) advance(to history.LSN) { j.pos.End = max(j.pos.End, to) }

func (j *journal) advanceInMemory(to history.LSN) { j.passed = max(j.passed, to) }

// notePoll records that the catalog was still unchanged at a time.
func (j *journal) notePoll(at table.Mark) {
	if at.After(j.polled) {
		j.polled = at
	}
}

// notePartialMerge records that all changes up to a record number are in their tables, while later ones are pending.
func (j *journal) notePartialMerge(upTo int64) { j.pos.mergedN = upTo }

// noteFullMerge records that no change is pending.
func (j *journal) noteFullMerge(lastCommit history.LSN) {
	j.pos.merged, j.pos.mergedN = lastCommit, j.pos.N
}

// reserveRecord uses up a record number for data that is stored outside the journal.
func (j *journal) reserveRecord() { j.pos.N++ }

// deleteSealed deletes the merged records up to a record number, in a transaction that transact runs.
func (j *journal) deleteSealed(sealed int64, transact func(func() error) error) error {
	upTo := min(sealed, j.pos.mergedN)
	if j.open || upTo <= j.deleted || j.events <= j.deleted {
		return nil // left for the next seal
	}
	if err := transact(func() error { return j.file.w.Exec("DELETE FROM journal WHERE n <= $1", upTo) }); err != nil {
		return err
	}
	j.deleted = upTo
	return nil
}

// lower limits the LSNs that were reached without changes.
func (j *journal) lower(left history.LSN) {
	j.pos.End, j.passed, j.polled.LSN = min(j.pos.End, left), min(j.passed, left), min(j.polled.LSN, left)
}

func (j *journal) last() table.Mark { return table.Mark{LSN: j.pos.Commit, Time: j.pos.Time} }

func (j *journal) setMeta(entries map[string]string) error {
	for key, value := range entries {
		if err := j.file.writeMeta(key, value); err != nil {
			return err
		}
	}
	return j.addEvent(event{Meta: entries})
}

// setMetaJSON stores the JSON of a value under a key; see dbFile.readMeta.
func (j *journal) setMetaJSON(key string, value any) error {
	b, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return j.setMeta(map[string]string{key: string(b)})
}

// writer appends to the change log in the writer's transaction. It is recreated after a rollback.
type writer struct {
	*duckdb.Appender
	rows [2][]byte // buffers for pack
}

const changeColumns = 14

func (w *writer) flush() error {
	if w == nil {
		return nil
	}
	if cap(w.rows[0])+cap(w.rows[1]) > 1<<20 {
		w.rows = [2][]byte{} // do not retain a large buffer
	}
	return w.Flush()
}

// pair is the old and the new row of a change. Either may be nil.
type pair [2][]change.Value

// pack packs both rows. The result is valid until the next call.
func (w *writer) pack(rows pair) (packed [2]table.Packed) {
	for i, row := range rows {
		if row == nil {
			continue
		}
		if w.rows[i] == nil {
			w.rows[i] = make([]byte, 0, 256) // a row without columns must not be nil
		}
		w.rows[i] = table.PackRow(w.rows[i][:0], row)
		packed[i] = w.rows[i]
	}
	return packed
}

// record appends a change to the change log under the next record number. octal is true if it contains invalid UTF-8.
func (j *journal) record(f *form, tx *change.Tx, c *change.Change, kind uint8, packed [2]table.Packed, rows pair) (octal bool,
	err error) {
	j.pos.N++
	j.pos.Changes++
	n := j.pos.N
	if j.file.replaying {
		n = 0 // already sealed
	}

	w := j.out
	duckdb.Set(w.Appender, 0, n)
	duckdb.Set(w.Appender, 1, kind)
	duckdb.Set(w.Appender, 2, uint64(tx.CommitLSN))
	duckdb.Set(w.Appender, 3, c.Seq)
	if tx.CommitTime.IsZero() { // a non-transactional message has no time or XID
		w.Null(4)
		w.Null(5)
	} else {
		duckdb.Set(w.Appender, 4, tx.CommitTime.UnixMicro())
		duckdb.Set(w.Appender, 5, int64(tx.XID))
	}

	duckdb.Set(w.Appender, 6, f.oid)
	duckdb.Set(w.Appender, 7, f.version)
	duckdb.Set(w.Appender, 8, uint8(c.Op))
	for i, row := range [...]table.Packed{packed[0], packed[1], nil, nil} { // told_before and told_after are not used
		if row == nil {
			w.Null(9 + i)
		} else {
			w.Blob(9+i, row)
		}
	}

	j.file.archive.Grow(len(packed[0]) + len(packed[1]))
	bytes := int64(0)
	for _, row := range rows {
		if row != nil {
			n, valid := f.size(c.Op, row)
			bytes, octal = bytes+n, octal || !valid
		}
	}
	duckdb.Set(w.Appender, 13, bytes)
	return octal, w.Next()
}
