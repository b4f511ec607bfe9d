package shadow

import (
	"context"
	"fmt"
	"time"

	"foreshadow/agent/shadow/change"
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
func (st *stream) VisibleLSN() history.LSN {
	st.mu.Read()
	defer st.mu.Unlock()
	return st.journal.stored.Last()
}

// State reads the committed state.
func (st *stream) State(context.Context) (State, error) {
	st.mu.Read()
	defer st.mu.Unlock()
	p := &st.journal.stored
	s := State{Commit: p.Last(), End: p.End, CommitTime: p.Time, Proof: p.Proof,
		Changes: p.Changes, Transactions: p.Transactions, Tables: map[uint32]TableState{}}
	meta, err := st.file.meta()
	if err != nil {
		return s, err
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
	for oid, t := range st.tables.all {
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

// Follow starts following a primary through a new slot, from its consistent point. Every table must be loaded again;
// history is kept. gap describes any missed changes.
func (st *stream) Follow(_ context.Context, id Identity, from history.LSN, gap *Gap) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.journal.open {
		st.tx.rollback()
	}
	if from <= st.journal.pos.Last() {
		return fmt.Errorf("follow a primary from %s: the shadow is already at %s", from, st.journal.pos.Commit)
	}

	return st.merger.transactMerged(func() error {
		meta, err := st.file.meta()
		if err != nil {
			return err
		}

		was := meta["system_id"]
		if err := st.identify(id); err != nil {
			return err
		}
		st.restart(from)
		if was != id.SystemID {
			for _, t := range st.tables.all {
				t.Transfer()
			}
		}

		if err := st.journal.addEvent(event{Follow: &from}); err != nil {
			return err
		}
		if err := st.file.w.Exec("DELETE FROM copies; DELETE FROM copied"); err != nil {
			return err
		}
		if gap != nil && gap.Fork != nil {
			if err := st.gaps.addFork(*gap.Fork); err != nil {
				return err
			}
		}
		return st.gaps.add(gap)
	})
}

// restart moves to a new slot's first LSN and marks the rows of every table as unknown.
func (st *stream) restart(from history.LSN) {
	for _, t := range st.tables.all {
		if t.Dropped != 0 || t.Unlogged {
			continue // its history is unaffected
		}
		st.tables.lose(t)
		t.Await, t.Filter = nil, nil
	}
	st.journal.restart(from)
}

// Promoted records that the primary has switched to a new timeline that contains all stored changes and diverges at
// left. Any position beyond left that was reached without changes is lowered to left.
func (st *stream) Promoted(_ context.Context, id Identity, left history.LSN) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.journal.open {
		st.tx.rollback()
	}
	if left <= st.journal.pos.Last() {
		return fmt.Errorf("follow a promoted primary from %s: the shadow is already at %s", left, st.journal.pos.Commit)
	}
	st.file.archive.Lower(left, false)
	err := st.tx.run(func() error {
		st.journal.lower(left)
		// Their snapshots may show commits that the new timeline lacks.
		if err := st.file.w.Exec("DELETE FROM copies; DELETE FROM copied"); err != nil {
			return err
		}
		return st.identify(id)
	})
	if err == nil {
		st.file.archive.Lower(left, true)
	}
	return err
}

func (st *stream) identify(id Identity) error {
	return st.journal.setMeta(map[string]string{"system_id": id.SystemID, "timeline": fmt.Sprint(id.Timeline),
		"database": id.Database, "slot": id.Slot, "shift": id.Shift.String()})
}
