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
	Shift    history.LSN // what the primary's positions were raised by, because its log had gone back
}

// TableState is what ingest must know of a table.
type TableState struct {
	Relation change.Relation
	Synced   bool // its rows are there, and the log tells their changes
	Dropped  bool
	Unlogged bool
	Renewed  history.LSN // when rows that the log does not tell were last read
}

// State is where the shadow stands: whom it follows, up to where, and with which tables.
type State struct {
	Identity              Identity
	Commit, End           history.LSN
	Reach                 history.LSN // the last position that anything stored has
	CommitTime            time.Time
	Proof                 history.LSN // the last commit of a transaction; Commit may be a message after it
	Changes, Transactions int64
	Whole                 bool // there was a time when every table that can be captured had its rows
	Tables                map[uint32]TableState
}

// Shown is the position of the last transaction that readers may see.
func (d stream) Shown() history.LSN {
	d.mu.Read()
	defer d.mu.Unlock()
	return d.stored.Last()
}

// Stored is a time, on the primary's clock, by which everything that had committed is stored: that of the last commit, or
// of a later look at the catalog.
func (d reader) Stored() time.Time {
	d.mu.Read()
	defer d.mu.Unlock()
	// a look at the catalog has the position of the one before it, which is seldom a minute older
	if at := d.looked.Time.Add(-time.Minute); d.looked.LSN <= d.stored.End && at.After(d.stored.Time) {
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

// Gap is a stretch of the log that could not be captured or, with a relation, a stretch in which its rows are not
// known.
type Gap struct {
	Source, Relation string
	From, To         history.LSN
	At               time.Time
	Reason           string

	Lost string        `json:"-"` // what the primary lost, such as "lost 8 of the captured commits"; usually empty
	Fork *history.Fork `json:"-"` // the branch of WAL that the primary abandoned; usually nil
}

// Follow starts to follow a primary through a new slot, from its consistent point on. Every table must be loaded
// again; history stays. gap tells what was missed, if anything was.
func (d stream) Follow(_ context.Context, id Identity, from history.LSN, gap *Gap) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open {
		d.rollback()
	}
	if from <= d.pos.Last() {
		return fmt.Errorf("follow a primary from %s on: the shadow stands at %s already", from, d.pos.Commit)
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
		if err := d.happen(event{Follow: &from}); err != nil {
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

// restart takes a new slot's first position; every table's rows are unknown from now on.
func (d stream) restart(from history.LSN) {
	for _, t := range d.tables {
		if t.Dropped != 0 || t.Unlogged {
			continue // its past stays as it is
		}
		d.lose(t)
		t.Await, t.Filter = nil, nil
	}
	// the first commit may stand exactly at the position
	d.pos.Commit, d.pos.Proof, d.pos.End, d.pos.merged, d.passed = from-1, from-1, from, from, 0
}

// Promoted notes that the primary is on another timeline, which left the one that was followed at a position and has
// everything that is stored. What was only heard of the old one after that position is forgotten.
func (d stream) Promoted(_ context.Context, id Identity, left history.LSN) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open {
		d.rollback()
	}
	if left <= d.pos.Last() {
		return fmt.Errorf("follow a promoted primary from %s on: the shadow stands at %s already", left, d.pos.Commit)
	}
	d.archive.Lower(left, false)
	err := d.transact(func() error {
		d.pos.End, d.passed = min(d.pos.End, left), min(d.passed, left)
		if d.looked.LSN > left {
			d.looked.LSN = left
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
	return d.happen(event{Meta: words})
}

func (d *state) addGap(g *Gap) error {
	if g == nil || d.replaying { // the journal has it as it was
		return nil
	}
	if err := d.happen(event{Gap: g}); err != nil {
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

// Drop ends a table that the primary no longer has, and when that was seen. Its history can still be read.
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
		if err := t.Writer(d.w).Drop(d.looked, at); err != nil {
			return err
		}
		if err := d.happen(event{Drop: &dropped{OID: t.OID, At: t.Dropped}}); err != nil {
			return err
		}
		return forgetCopies(d.w, t.OID)
	})
}

// SetLogged takes in that the log has a table's changes from now on, or has them no more. Its rows are not known until
// they are read again; its past stays.
func (d stream) SetLogged(_ context.Context, oid uint32, logged bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.tables[oid]
	if t == nil || t.Dropped != 0 || d.open {
		return nil
	}
	return d.transactMerged(func() error {
		if t.SetLogged(logged, d.looked) {
			if err := d.happen(event{Lose: &t.OID}); err != nil {
				return err
			}
		}
		return forgetCopies(d.w, t.OID)
	})
}

// Recognize compares relations of the primary's catalog with the tables that had their numbers. PostgreSQL gives a number
// again once it has used all, and after it was put back to an earlier state, which lacks the tables that were made since.
// Whoever may read the new relation may not know what the earlier one had, so it begins a history of its own; a table that
// is back under a name that it had goes on. copied are the tables that are captured by the log. back says that the primary
// was put back, so that another name is no new name. Where there is such a relation it waits for the end of a large
// transaction.
func (d stream) Recognize(ctx context.Context, copied, others []*change.Relation, back bool) error {
	all := slices.Concat(copied, others)
	var found []int
	d.mu.Read()
	for i, rel := range all {
		if d.taken(rel, i < len(copied), back) {
			found = append(found, i)
		}
	}
	d.mu.Unlock()
	if found == nil {
		return nil
	}
	if err := d.lockWhole(ctx); err != nil {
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
		if err := d.transact(func() error { t.Succeed(i < len(copied)); return nil }); err != nil {
			return err
		}
		d.log.Warn("a table has the number of an earlier one, and begins a history of its own", "table",
			table.QualifiedName(all[i]))
	}
	return nil
}

// taken says that a relation has the number of a table that it is not.
func (d *state) taken(rel *change.Relation, copied, back bool) bool {
	t := d.tables[rel.OID]
	switch {
	case t == nil || t.Latest() == nil || t.Had(rel.Schema, rel.Name):
		return false
	case t.Dropped == 0:
		return back
	}
	return copied || !t.Succeeded()
}

// Note says something about a table that users should see in foreshadow.tables.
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

// Relations gives the current shape of every captured table.
func (d reader) Relations(context.Context) ([]change.Relation, error) {
	d.mu.Read()
	defer d.mu.Unlock()
	return d.committed().Relations(false), nil
}

// Readable gives also the shapes of unlogged tables and materialized views.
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
