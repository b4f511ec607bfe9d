// Package snapshots pins states of a database against retention, and exports them and the audit log in the format of
// package evidence. Governance decides which snapshots exist.
package snapshots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"foreshadow/agent/governance/audit"
	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// Source is a database whose states can be pinned.
type Source struct {
	Shadow *shadow.DB
	// Reached, if set, waits for the transactions committed by a time.
	Reached func(ctx context.Context, at time.Time) error
	// Complete, if set, waits for the primary's current tables, and returns those whose rows the shadow lacks. It fails
	// if one of them is a partition of a named table.
	Complete func(ctx context.Context, named []uint32) ([]change.Relation, error)
	// Schema returns the database's schema as SQL.
	Schema func(ctx context.Context) (string, error)
	// Types returns the type names of columns.
	Types func(ctx context.Context, columns []history.Column) ([]string, error)
	// LeftOut lists the tables that are not captured, with reasons.
	LeftOut func() string
	// Excluded is what source.exclude keeps out of the shadow.
	Excluded history.Exclusions
}

type Options struct {
	Dir     string // stores the key and the snapshot records
	Exports string // parent of export directories; on the shadow's file system
	Agent   string // name in the signing key
	Source  func(database string) (Source, error)
	// Refusals returns this agent's refusals after a sequence number.
	Refusals func(after uint64) []audit.Refusal
	// Decisions is like AuditLog.All.
	Decisions func(ctx context.Context) ([]state.Request, []state.AuditEntry, error)
	// Sparing, if set, runs work that writes to disk, including large sorts, and cancels it when the disk runs out of
	// space.
	Sparing func(ctx context.Context, do func(context.Context) error) error
	Log     *slog.Logger
}

// Keeper creates, verifies and exports snapshots.
type Keeper struct {
	o     Options
	keyMu sync.Mutex // serializes key creation
	locks sync.Map   // a *semaphore.Weighted for each database

	maxRemoved int // lower in tests
}

// Lock modes. An erasure excludes all other work on its database's snapshots.
const (
	shared    = 1
	exclusive = 1 << 30
)

func (k *Keeper) lock(ctx context.Context, database string, mode int64) (unlock func(), err error) {
	stored, _ := k.locks.LoadOrStore(database, semaphore.NewWeighted(exclusive))
	lock := stored.(*semaphore.Weighted)
	return func() { lock.Release(mode) }, lock.Acquire(ctx, mode)
}

// New returns a Keeper, after removing the remains of interrupted exports.
func New(o Options) (*Keeper, error) {
	left, err := os.ReadDir(o.Exports)
	for _, dir := range left {
		if err == nil && strings.HasPrefix(dir.Name(), unfinishedPrefix) {
			err = os.RemoveAll(filepath.Join(o.Exports, dir.Name()))
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("remove unfinished exports: %w", err)
	}
	if o.Sparing == nil {
		o.Sparing = func(ctx context.Context, do func(context.Context) error) error { return do(ctx) }
	}
	return &Keeper{o: o, maxRemoved: maxRemoved}, nil
}

// Plan plans a snapshot of the given tables, or of all tables if the list is nil.
func (k *Keeper) Plan(
	ctx context.Context, database string, at history.AsOf, tables []uint32,
) (p evidence.Plan, err error) {
	s, err := k.o.Source(database)
	if err != nil {
		return p, err
	}
	lacking, err := s.catchUp(ctx, at.Time, tables)
	if err != nil {
		return p, err
	}

	position, when, err := positionOf(ctx, s.Shadow, at)
	if err != nil {
		return p, err
	}
	now, err := s.Shadow.State(ctx)
	if err != nil {
		return p, err
	}

	p.Source = evidence.Source{Database: database, SystemIdentifier: now.Identity.SystemID,
		Timeline: now.Identity.Timeline, Position: position.String()}
	p.Tables, p.Excluded = []evidence.Planned{}, []evidence.Excluded{}
	p.Source.CommitTime, err = formatCommitTime(ctx, s.Shadow, position, when)
	if err != nil {
		return p, err
	}

	named := tables != nil
	if named {
		p.Excluded = append(p.Excluded, evidence.Excluded{Reason: "only some tables were asked for"})
	} else if left := s.LeftOut(); left != "" {
		p.Excluded = append(p.Excluded, evidence.Excluded{Reason: "not captured: " + left})
	}

	known := relations(s.Shadow, now)
	if len(known) == 0 {
		return p, sqlerr.New(sqlerr.ObjectNotInState, "database \"%s\" has no captured tables", database)
	}
	if !named {
		for _, r := range lacking {
			if known[r.OID].Name == "" {
				delete(known, r.OID)
				p.Excluded = append(p.Excluded, evidence.Excluded{Schema: r.Schema, Name: r.Name, Reason: "it has not been read yet"})
			}
		}
		tables = slices.Collect(maps.Keys(known))
	}

	for _, oid := range tables {
		t, err := planned(ctx, s.Shadow, evidence.Planned{OID: oid, Only: !named}, position, at.Time)
		switch code := sqlerr.Code(err); {
		case err == nil && t != nil:
			p.Tables = append(p.Tables, *t)
		case named && err != nil:
			return p, err
		case named:
			return p, sqlerr.New(sqlerr.UndefinedTable, "a table that was named is not captured")
		case code == sqlerr.SnapshotTooOld || code == sqlerr.ObjectNotInState:
			p.Excluded = append(p.Excluded, evidence.Excluded{Schema: known[oid].Schema, Name: known[oid].Name,
				Reason: sqlerr.From(err).Message})
		case err != nil && code != sqlerr.UndefinedTable: // UndefinedTable means that it was dropped earlier
			return p, err
		}
	}

	if len(p.Tables) == 0 {
		return p, sqlerr.New(sqlerr.SnapshotTooOld, "no table's rows are known at position %s", position).
			WithHint("Use a later time.")
	}
	slices.SortFunc(p.Tables, func(a, b evidence.Planned) int {
		return cmp.Or(strings.Compare(a.Schema, b.Schema), strings.Compare(a.Name, b.Name))
	})
	p.Excluded = append(p.Excluded, s.withheldData(p.Tables, named, position)...)
	slices.SortStableFunc(p.Excluded, func(a, b evidence.Excluded) int {
		return cmp.Or(strings.Compare(a.Schema, b.Schema), strings.Compare(a.Name, b.Name))
	})
	return p, nil
}

// formatCommitTime formats when, or the time of the last commit up to position if when is zero. The result is empty if
// neither is known.
func formatCommitTime(ctx context.Context, db *shadow.DB, position history.LSN, when time.Time) (string, error) {
	if when.IsZero() {
		query := fmt.Sprintf("SELECT arg_max(commit_time, lsn) FROM log WHERE lsn <= %d", uint64(position))
		last, err := readAll(ctx, db, query)
		if err != nil {
			return "", err
		}
		when = duckdb.Time(last[0][0])
	}
	if when.IsZero() {
		return "", nil
	}
	return when.UTC().Format(time.RFC3339Nano), nil
}

// withheldData lists what exclusions and erasures keep out of a snapshot, so that it does not pass for the complete
// state. The entries have no table name, which would mean that the snapshot omits the table.
func (s Source) withheldData(tables []evidence.Planned, named bool, at history.LSN) (all []evidence.Excluded) {
	add := func(format string, args ...any) {
		if entry := (evidence.Excluded{Reason: fmt.Sprintf(format, args...)}); !slices.Contains(all, entry) {
			all = append(all, entry)
		}
	}

	for _, e := range s.Excluded {
		switch {
		case named && !slices.ContainsFunc(tables, func(t evidence.Planned) bool { return t.OID == e.OID }):
		case e.Number != 0:
			add("source.exclude excludes column %s.%s.%s", e.Schema, e.Table, e.Column)
		default:
			add("source.exclude excludes rows of %s.%s", e.Schema, e.Table)
		}
	}

	for _, t := range tables {
		for _, e := range s.Shadow.Erasing().Records(t.OID, t.Only) {
			if e.Versions > 0 && e.First <= at && at < e.Last {
				add("request %d erased data from %s.%s", e.Request, t.Schema, t.Name)
			}
		}
	}
	return all
}

// catchUp waits for the primary's tables and, unless at is zero, for the transactions committed by then.
func (s Source) catchUp(ctx context.Context, at time.Time, named []uint32) (lacking []change.Relation, err error) {
	if s.Complete != nil {
		lacking, err = s.Complete(ctx, named)
	}
	if err == nil && s.Reached != nil && !at.IsZero() {
		err = s.Reached(ctx, at)
	}
	return lacking, err
}

// positionOf returns the last LSN at or before a point in time, and its commit time if known.
func positionOf(ctx context.Context, db *shadow.DB, at history.AsOf) (history.LSN, time.Time, error) {
	if !at.Time.IsZero() {
		return db.PositionAt(ctx, at.Time)
	}
	last, _, err := db.Position(ctx)
	if err == nil && at.LSN > last {
		err = sqlerr.New(sqlerr.SnapshotTooOld, "position %s has not been captured yet", at.LSN).
			WithDetail("The last captured position is %s.", last)
	}
	return at.LSN, time.Time{}, err
}

// relations returns all tables ever captured, including dropped ones.
func relations(db *shadow.DB, now shadow.State) map[uint32]change.Relation {
	all := map[uint32]change.Relation{}
	for oid, t := range now.Tables {
		all[oid] = t.Relation
	}
	for _, r := range db.Readable() {
		all[r.OID] = r
	}
	return all
}

// planned fills in a table's name at an LSN, or returns nil if the table did not exist. If the LSN was derived from a
// time, the rows must also be known at that time, because a gap may have begun in between.
func planned(ctx context.Context, db *shadow.DB, t evidence.Planned, at history.LSN, when time.Time) (*evidence.Planned, error) {
	shape, err := db.At(ctx, history.Named{OID: t.OID}, history.AsOf{LSN: at})
	if err != nil || shape == nil {
		return nil, err
	}
	t.Schema, t.Name = shape.Schema, shape.Name
	ref := history.Ref{OID: t.OID, AsOf: history.AsOf{LSN: at}, Historic: true, Only: t.Only}
	if _, err = db.Source(ctx, ref); err == nil && !when.IsZero() {
		ref.AsOf.Time = when
		_, err = db.Source(ctx, ref)
	}
	return &t, err
}

// record is the agent's stored data about a snapshot. Row salts are derived from Secret, so that an erased row cannot
// be confirmed by guessing.
type record struct {
	Request string           `json:"request,omitempty"` // hash of the creating request
	Secret  string           `json:"secret"`
	Labeled int64            `json:"labeled,omitempty"` // number of the last shadow.Former change at creation
	Tables  []evidence.Table `json:"tables"`

	Version    int         `json:"version,omitempty"`    // absent in version 1
	Amendments []amendment `json:"amendments,omitempty"` // oldest first
}

// amendedVersion is the version that a record gets with its first amendment.
const amendedVersion = 2

// load reads a snapshot's record, and reports whether it is usable.
func (k *Keeper) load(s *snapshot) bool {
	stored, err := k.readRecord(s.id)
	if err != nil || len(stored.Tables) != len(s.plan.Tables) || stored.Version > amendedVersion {
		return false
	}
	s.record = stored
	return !slices.ContainsFunc(s.Amendments, func(a amendment) bool { return a.Table < 0 || a.Table >= len(s.Tables) })
}

func (k *Keeper) file(request uint64) string {
	return filepath.Join(k.o.Dir, fmt.Sprintf("snapshot-%d.json", request))
}

func (k *Keeper) readRecord(request uint64) (r record, err error) {
	err = durable.ReadJSON(k.file(request), &r)
	return r, err
}
