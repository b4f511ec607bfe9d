package shadow

import (
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// Identity names the primary and the slot that the shadow follows.
type Identity struct {
	SystemID string
	Timeline int32
	Database string
	Slot     string
	Shift    history.LSN // offset added to the primary's LSNs after its WAL was rewound
}

// TableState is the state of a table that ingest needs.
type TableState struct {
	Relation change.Relation
	Synced   bool // its rows are loaded and its changes are streamed
	Dropped  bool
	Unlogged bool
	Renewed  history.LSN // when rows with unstreamed changes were last reread
}

// State describes the shadow's source, position and tables.
type State struct {
	Identity              Identity
	Commit, End           history.LSN
	Reach                 history.LSN // the highest LSN of anything stored
	CommitTime            time.Time
	Proof                 history.LSN // the last transaction's commit; Commit may be a later message
	Changes, Transactions int64
	Whole                 bool // at some point, every capturable table was loaded
	Tables                map[uint32]TableState
}

// VisibleLSN returns the LSN of the last transaction visible to readers.
func (d stream) VisibleLSN() history.LSN {
	d.mu.Read()
	defer d.mu.Unlock()
	return d.stored.Last()
}

// Stored returns a time on the primary's clock up to which all commits are stored: the time of the last commit or of a
// later catalog poll.
func (d reader) Stored() time.Time {
	d.mu.Read()
	defer d.mu.Unlock()
	// A poll carries the LSN of the previous poll, which is rarely more than a minute older.
	if at := d.polled.Time.Add(-time.Minute); d.polled.LSN <= d.stored.End && at.After(d.stored.Time) {
		return at
	}
	return d.stored.Time
}

// State reads the committed state.
func (d stream) State(context.Context) (State, error) {
	d.mu.Read()
	defer d.mu.Unlock()
	s := State{Commit: d.stored.Last(), End: d.stored.End, CommitTime: d.stored.Time, Proof: d.stored.Proof,
		Changes: d.stored.Changes, Transactions: d.stored.Transactions, Tables: map[uint32]TableState{}}
	rows, err := d.w.Rows("SELECT key, value FROM meta")
	if err != nil {
		return s, err
	}
	meta := map[string]string{}
	for _, r := range rows {
		meta[r[0].(string)] = r[1].(string)
	}
	s.Identity = Identity{SystemID: meta["system_id"], Database: meta["database"], Slot: meta["slot"]}
	_, _ = fmt.Sscan(meta["timeline"], &s.Identity.Timeline)
	_, s.Whole = meta["whole"]
	if shift, ok := meta["shift"]; ok {
		if s.Identity.Shift, err = history.ParseLSN(shift); err != nil {
			return s, err
		}
	}
	s.Reach = max(s.Commit, s.End)
	for oid, t := range d.tables {
		s.Reach = max(s.Reach, t.Since, t.Renewed.LSN, t.Dropped)
		if t.Filter != nil {
			s.Reach = max(s.Reach, t.Filter.LSN)
		}
		ts := TableState{Relation: change.Relation{OID: oid}, Synced: t.Synced && !t.Unlogged, Dropped: t.Dropped != 0,
			Unlogged: t.Unlogged, Renewed: t.Renewed.LSN}
		if t.Version > 0 {
			ts.Relation = *t.Shape()
		}
		s.Tables[oid] = ts
	}
	return s, nil
}

// Gap is a range of WAL that could not be captured or, if Relation is set, in which that table's rows are unknown.
type Gap struct {
	Source, Relation string
	From, To         history.LSN
	At               time.Time
	Reason           string

	Lost string        `json:"-"` // what the primary lost, such as "lost 8 of the captured commits"; usually empty
	Fork *history.Fork `json:"-"` // the branch of WAL that the primary abandoned; usually nil
}

// Follow starts following a primary through a new slot, from its consistent point. Every table must be loaded again;
// history is kept. gap describes any missed changes.
func (d stream) Follow(_ context.Context, id Identity, from history.LSN, gap *Gap) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open {
		d.rollback()
	}
	if from <= d.pos.Last() {
		return fmt.Errorf("follow a primary from %s: the shadow is already at %s", from, d.pos.Commit)
	}
	return d.transactMerged(func() error {
		was, _, err := duckdb.One[string](d.w, "SELECT value FROM meta WHERE key = 'system_id'")
		if err != nil {
			return err
		}
		if err := d.identify(id); err != nil {
			return err
		}
		d.restart(from)
		if was != id.SystemID {
			for _, t := range d.tables {
				t.Transfer()
			}
		}
		if err := d.addEvent(event{Follow: &from}); err != nil {
			return err
		}
		if err := d.w.Exec("DELETE FROM copies; DELETE FROM copied"); err != nil {
			return err
		}
		if gap != nil && gap.Fork != nil {
			if err := d.addFork(*gap.Fork); err != nil {
				return err
			}
		}
		return d.addGap(gap)
	})
}

// restart moves to a new slot's first LSN and marks the rows of every table as unknown.
func (d stream) restart(from history.LSN) {
	for _, t := range d.tables {
		if t.Dropped != 0 || t.Unlogged {
			continue // its history is unaffected
		}
		d.lose(t)
		t.Await, t.Filter = nil, nil
	}
	// The first commit may be exactly at from.
	d.pos.Commit, d.pos.Proof, d.pos.End, d.pos.merged, d.passed = from-1, from-1, from, from, 0
}

// Promoted records that the primary has switched to a new timeline that contains all stored changes and diverges at
// left. Any position beyond left that was reached without changes is lowered to left.
func (d stream) Promoted(_ context.Context, id Identity, left history.LSN) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open {
		d.rollback()
	}
	if left <= d.pos.Last() {
		return fmt.Errorf("follow a promoted primary from %s: the shadow is already at %s", left, d.pos.Commit)
	}
	d.archive.Lower(left, false)
	err := d.transact(func() error {
		d.pos.End, d.passed = min(d.pos.End, left), min(d.passed, left)
		if d.polled.LSN > left {
			d.polled.LSN = left
		}
		return d.identify(id)
	})
	if err == nil {
		d.archive.Lower(left, true)
	}
	return err
}

func (d stream) identify(id Identity) error {
	return d.setMeta(map[string]string{"system_id": id.SystemID, "timeline": fmt.Sprint(id.Timeline),
		"database": id.Database, "slot": id.Slot, "shift": id.Shift.String()})
}

func (d *state) setMeta(words map[string]string) error {
	for k, v := range words {
		if err := d.w.Exec("DELETE FROM meta WHERE key = $1", k); err != nil {
			return err
		}
		if err := d.w.Exec("INSERT INTO meta VALUES ($1, $2)", k, v); err != nil {
			return err
		}
	}
	return d.addEvent(event{Meta: words})
}

func (d *state) addGap(g *Gap) error {
	if g == nil || d.replaying { // the journal has a separate record of the gap
		return nil
	}
	if err := d.addEvent(event{Gap: g}); err != nil {
		return err
	}
	return d.insertGap(g)
}

func (d *state) insertGap(g *Gap) error {
	if err := d.w.Exec("INSERT INTO gaps VALUES (nullif($1, ''), nullif($2, ''), $3, $4, $5, $6)", g.Source, g.Relation,
		uint64(g.From), uint64(g.To), g.At, g.Reason); err != nil {
		return err
	}
	return d.countGaps()
}

// Drop records that a table was dropped on the primary. Its history stays readable.
func (d stream) Drop(_ context.Context, oid uint32, at table.Mark) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.tables[oid]
	if t == nil || t.Dropped != 0 || d.open {
		return nil
	}
	return d.drop(t, at)
}

func (d stream) drop(t *table.Table, at table.Mark) error {
	return d.transactMerged(func() error {
		clear(d.known)
		if err := t.Writer(d.w).Drop(d.polled, at); err != nil {
			return err
		}
		if err := d.addEvent(event{Drop: &dropped{OID: t.OID, At: t.Dropped}}); err != nil {
			return err
		}
		return forgetCopies(d.w, t.OID)
	})
}

// SetLogged records that a table became logged or unlogged. Its rows are unknown until they are read again; its history
// is kept.
func (d stream) SetLogged(_ context.Context, oid uint32, logged bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.tables[oid]
	if t == nil || t.Dropped != 0 || d.open {
		return nil
	}
	return d.transactMerged(func() error {
		if t.SetLogged(logged, d.polled) {
			if err := d.addEvent(event{Lose: &t.OID}); err != nil {
				return err
			}
		}
		return forgetCopies(d.w, t.OID)
	})
}

// DetectReusedOIDs detects relations that reuse the OID of an earlier table, which happens after OID wraparound or after the
// primary was restored to an earlier state. Readers of the new relation must not see the earlier table's data, so the
// relation starts a new history. A table that returns under one of its former names continues its history.
//
// copied lists the tables captured from WAL. back is true if the primary was restored, so that a different name is not
// a rename. If an OID was reused, DetectReusedOIDs waits for any large transaction to end.
func (d stream) DetectReusedOIDs(ctx context.Context, copied, others []*change.Relation, back bool) error {
	all := slices.Concat(copied, others)
	var found []int
	d.mu.Read()
	for i, rel := range all {
		if d.reusesOID(rel, i < len(copied), back) {
			found = append(found, i)
		}
	}
	d.mu.Unlock()
	if found == nil {
		return nil
	}
	if err := d.lockBetweenTransactions(ctx); err != nil {
		return err
	}
	defer d.mu.Unlock()
	for _, i := range found {
		t := d.tables[all[i].OID]
		if t.Dropped == 0 {
			if err := d.drop(t, d.last()); err != nil {
				return err
			}
		}
		clear(d.known)
		if err := d.transact(func() error { t.ReuseOID(i < len(copied)); return nil }); err != nil {
			return err
		}
		d.log.Warn("a table reuses the OID of an earlier table and starts a new history", "table",
			table.QualifiedName(all[i]))
	}
	return nil
}

// reusesOID reports whether rel has the OID of a different, earlier table.
func (d *state) reusesOID(rel *change.Relation, copied, back bool) bool {
	t := d.tables[rel.OID]
	switch {
	case t == nil || t.Latest() == nil || t.Had(rel.Schema, rel.Name):
		return false
	case t.Dropped == 0:
		return back
	}
	return copied || !t.OIDReused()
}

// Note sets the note that foreshadow.tables shows for a table.
func (d stream) Note(_ context.Context, oid uint32, note string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.tables[oid]
	if t == nil || t.Note == note {
		return nil
	}
	return d.transact(func() error {
		t.Note = note
		t.Changed = true
		return nil
	})
}

// Relations returns the current definition of every captured table.
func (d reader) Relations(context.Context) ([]change.Relation, error) {
	d.mu.Read()
	defer d.mu.Unlock()
	return d.committed().Relations(false), nil
}

// Readable is like Relations, but includes unlogged tables and materialized views.
func (d reader) Readable() []change.Relation {
	d.mu.Read()
	defer d.mu.Unlock()
	return d.committed().Relations(true)
}

// Unsynced lists the tables whose rows must be loaded, again or for the first time.
func (d stream) Unsynced() []uint32 {
	d.mu.Read()
	defer d.mu.Unlock()
	var oids []uint32
	for oid, t := range d.tables {
		if !t.Synced && t.Dropped == 0 && !t.Unlogged {
			oids = append(oids, oid)
		}
	}
	return oids
}
