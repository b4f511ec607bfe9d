package shadow

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/forecast"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// metadata answers questions about positions and table definitions, now and in the past. It changes nothing.
type metadata struct {
	mu      *writerLock
	journal *journal
	tables  *registry
	gaps    *gapLog
}

// Copied returns an upper bound of the snapshot LSNs of all table copies.
func (md *metadata) Copied() history.LSN { return history.LSN(md.tables.copied.Load()) }

// Ahead finds, among the tables and their partitions, the one whose copy is furthest ahead of the stream LSN of. It
// returns the table's name and the copy's LSN. The name is empty if no copy is ahead or all share one snapshot.
func (md *metadata) Ahead(oids []uint32, of history.LSN) (name string, until history.LSN) {
	if md.Copied() <= of {
		return "", 0
	}
	md.mu.Read()
	defer md.mu.Unlock()

	tables, read := md.tables.committed(), table.Set{}
	for _, oid := range oids {
		for _, t := range append(tables.PartsOf(oid), tables[oid]) {
			if t != nil && t.Status() == table.Loaded && (t.OID == oid || t.Parts.Has(oid)) {
				read[t.OID] = t
			}
		}
	}

	var latest *table.Table
	for _, t := range read {
		if t.Filter != nil && t.Filter.LSN > max(of, until) {
			latest, until = t, t.Filter.LSN
		}
	}

	for _, t := range read {
		if latest != nil && !reflect.DeepEqual(t.Filter, latest.Filter) {
			return table.QualifiedName(latest.Shape()), until
		}
	}
	return "", 0
}

// Stored returns a time on the primary's clock up to which all commits are stored: the time of the last commit or of a
// later catalog poll.
func (md *metadata) Stored() time.Time {
	md.mu.Read()
	defer md.mu.Unlock()
	// A poll carries the LSN of the previous poll, which is rarely more than a minute older.
	j := md.journal
	if at := j.polled.Time.Add(-time.Minute); j.polled.LSN <= j.stored.End && at.After(j.stored.Time) {
		return at
	}
	return j.stored.Time
}

// Relations returns the current definition of every captured table.
func (md *metadata) Relations(context.Context) ([]change.Relation, error) {
	md.mu.Read()
	defer md.mu.Unlock()
	return md.tables.committed().Relations(false), nil
}

// Readable is like Relations, but includes unlogged tables and materialized views.
func (md *metadata) Readable() []change.Relation {
	md.mu.Read()
	defer md.mu.Unlock()
	return md.tables.committed().Relations(true)
}

// Forks returns the points at which the primary abandoned WAL that the shadow had read.
func (md *metadata) Forks() history.Forks { return md.gaps.summary.Load().Forks }

// Position returns the LSN of the last stored commit and its time on the primary's clock.
func (md *metadata) Position(context.Context) (history.LSN, time.Time, error) {
	md.mu.Read()
	defer md.mu.Unlock()
	m := md.tables.reach()
	return m.LSN, m.Time, nil
}

// AsText lists a table's current and former columns that are or were stored as text instead of their DuckDB type.
func (md *metadata) AsText(oid uint32) []string {
	md.mu.Read()
	defer md.mu.Unlock()
	found := map[string]bool{}
	for _, t := range md.tables.committed() {
		if t.OID == oid || t.Parts.Had(oid) {
			t.AddTextColumns(found)
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// PositionAt returns the LSN and time of the last commit, copy or renewal at or before a time. The LSN is 0 if the time
// precedes all history.
func (md *metadata) PositionAt(_ context.Context, at time.Time) (history.LSN, time.Time, error) {
	md.mu.ReadFor(true)
	defer md.mu.Unlock()
	if err := table.RefuseFuture(history.AsOf{Time: at}); err != nil {
		return 0, at, err
	}

	last, err := table.LastCommit(md.tables.history().Read, at)
	if err != nil {
		return 0, at, err
	}
	renewed, err := table.LastRenewal(md.tables.history().Read, at)
	if err != nil {
		return 0, at, err
	}

	for _, t := range md.tables.committed() {
		marks := []table.Mark{t.Renewed, renewed}
		for _, e := range t.Epochs {
			marks = append(marks, e.In)
		}
		for _, m := range marks {
			if !m.Time.After(at) && m.LSN > last.LSN {
				last = m
			}
		}
	}
	return last.LSN, last.Time, nil
}

// ReadableAt returns the tables that a copy of the database as of an LSN needs; 0 means now.
func (md *metadata) ReadableAt(at history.LSN) []change.Relation {
	md.mu.Read()
	defer md.mu.Unlock()
	return md.tables.committed().RelationsAt(at)
}

// CheckKnown returns an error if the rows of one of those tables are unknown at a point in time, whose LSN must be resolved.
func (md *metadata) CheckKnown(a history.AsOf) error {
	md.mu.ReadFor(true)
	defer md.mu.Unlock()
	return md.tables.committed().Knows(md.tables.history(), a)
}

// Lineages returns the earlier names, columns and parents of all tables.
func (md *metadata) Lineages() []change.Lineage {
	md.mu.Read()
	defer md.mu.Unlock()
	return md.tables.committed().Lineages()
}

// ChangedSince lists the tables that were altered or copied again after an LSN, and those that were dropped.
func (md *metadata) ChangedSince(at history.LSN) (altered, dropped []string) {
	md.mu.Read()
	defer md.mu.Unlock()
	return md.tables.committed().ChangedSince(at)
}

// Moment resolves a time to the LSN of the last commit at or before it, so that all tables of a statement agree. An LSN
// given by a user is converted to the agent's LSN.
func (md *metadata) Moment(_ context.Context, a history.AsOf) (_ history.AsOf, err error) {
	if a.Time.IsZero() {
		a.LSN, err = md.gaps.summary.Load().Forks.Resolve(a.LSN)
		return a, err
	}
	md.mu.ReadFor(true)
	defer md.mu.Unlock()
	if err := table.RefuseFuture(a); err != nil {
		return a, err
	}
	at, err := md.tables.history().LastCommit(a.Time)
	a.LSN = at
	return a, err
}

// At returns the table that had a name at a point in time, with its columns, or nil if no captured table had the name.
func (md *metadata) At(_ context.Context, n history.Named, a history.AsOf) (*history.Shape, error) {
	md.mu.ReadFor(a != history.AsOf{})
	defer md.mu.Unlock()
	return md.tables.committed().At(md.tables.history(), md.tables.parents, n, a)
}

// LSNAt returns the LSN of the last commit at or before a time on the primary's clock.
func (md *metadata) LSNAt(_ context.Context, at time.Time) (history.LSN, error) {
	md.mu.ReadFor(true)
	defer md.mu.Unlock()
	lsn, err := md.tables.history().LastCommit(at)
	if err == nil && lsn == 0 {
		err = sqlerr.New(sqlerr.SnapshotTooOld, "no history before %s",
			at.UTC().Format(time.RFC3339)).WithHint("Use a later time.")
	}
	return lsn, err
}

// ShapeChanges returns the changes of table definitions since capture began at from, oldest first. Each uses the
// table's name after the change. Indexes, constraints and defaults are not tracked.
func (md *metadata) ShapeChanges(context.Context) (from time.Time, events []forecast.SchemaEvent, err error) {
	md.mu.Read()
	defer md.mu.Unlock()
	began, events := md.tables.committed().Events()
	return began.Time.UTC(), events, nil
}
