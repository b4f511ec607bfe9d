// Package snapshots holds states of the database, so that retention keeps what they need, and exports them and the
// audit log in the form of agent/governance/evidence. The process calls it for statements and for what two accounts have approved.
// It decides nothing: which snapshots there are is known to governance.
package snapshots

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/governance/audit"
	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// Source is a database of which states can be held.
type Source struct {
	Shadow *shadow.DB
	// Reached waits for what had committed by a time; nil does not.
	Reached func(ctx context.Context, at time.Time) error
	// Complete waits for the tables that the primary has now, and gives those of which the shadow has no rows; nil does not.
	Complete func(ctx context.Context) ([]change.Relation, error)
	// Schema gives the definitions of the database's objects as SQL.
	Schema func(ctx context.Context) (string, error)
	// Types gives the names of columns' types.
	Types func(ctx context.Context, columns []history.Column) ([]string, error)
	// LeftOut names the tables that are not captured, with reasons.
	LeftOut func() string
}

// Options says where things are kept.
type Options struct {
	Dir     string // for the key, and what is remembered of each snapshot
	Exports string // in which a folder is made for each export, in the file system of the shadow
	Agent   string // the name on the key
	Source  func(database string) (Source, error)
	// Refusals gives what this agent has refused, after a number.
	Refusals func(after uint64) []audit.Refusal
	// Sparing does something that writes to the disk, as sorting many rows does too, and ends its context when no room is
	// left there; nil does not.
	Sparing func(ctx context.Context, do func(context.Context) error) error
	Log     *slog.Logger
}

// Keeper holds snapshots and exports them.
type Keeper struct {
	o      Options
	making sync.Mutex // of the key, once
}

// New removes what exports have left that were cut off.
func New(o Options) (*Keeper, error) {
	left, err := os.ReadDir(o.Exports)
	for _, dir := range left {
		if err == nil && strings.HasPrefix(dir.Name(), unfinished) {
			err = os.RemoveAll(filepath.Join(o.Exports, dir.Name()))
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("remove unfinished exports: %w", err)
	}
	if o.Sparing == nil {
		o.Sparing = func(ctx context.Context, do func(context.Context) error) error { return do(ctx) }
	}
	return &Keeper{o: o}, nil
}

// Plan says what a snapshot as of a time holds: some tables, by their OIDs, or all.
func (k *Keeper) Plan(
	ctx context.Context, database string, at history.AsOf, tables []uint32,
) (p evidence.Plan, err error) {
	s, err := k.o.Source(database)
	if err != nil {
		return p, err
	}
	lacking, err := s.catchUp(ctx, at.Time)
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
	if when.IsZero() {
		last, err := readAll(ctx, s.Shadow, fmt.Sprintf("SELECT arg_max(commit_time, lsn) FROM log WHERE lsn <= %d",
			uint64(position)))
		if err != nil {
			return p, err
		}
		when = duckdb.Time(last[0][0])
	}
	if !when.IsZero() {
		p.Source.CommitTime = when.UTC().Format(time.RFC3339Nano)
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
		for oid := range known {
			tables = append(tables, oid)
		}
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
		case err != nil && code != sqlerr.UndefinedTable: // it was dropped before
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
	slices.SortFunc(p.Excluded, func(a, b evidence.Excluded) int {
		return cmp.Or(strings.Compare(a.Schema, b.Schema), strings.Compare(a.Name, b.Name))
	})
	return p, nil
}

// catchUp waits for the primary's tables, and for what had committed by a time, which may be zero.
func (s Source) catchUp(ctx context.Context, at time.Time) (lacking []change.Relation, err error) {
	if s.Complete != nil {
		lacking, err = s.Complete(ctx)
	}
	if err == nil && s.Reached != nil && !at.IsZero() {
		err = s.Reached(ctx, at)
	}
	return lacking, err
}

// positionOf is the last position that belongs to a time, and when it was reached if that is known.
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

// relations are all tables that were ever captured, those that were dropped since too.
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

// planned completes a table with the name that it had at a position; nil if there was none. If the position is that of a
// time, the rows must be known then too: a gap may have begun in between.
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

// record is what the agent remembers of a snapshot. The secret makes the salts of its rows: without it nobody can find
// out by trying whether a row that was erased from an export had been there.
type record struct {
	Request string           `json:"request,omitempty"` // the hash of the one that made it
	Secret  string           `json:"secret"`
	Labeled int64            `json:"labeled,omitempty"` // the last change of texts before, as shadow.Former numbers them
	Tables  []evidence.Table `json:"tables"`
}

func (k *Keeper) file(request uint64) string {
	return filepath.Join(k.o.Dir, fmt.Sprintf("snapshot-%d.json", request))
}

func (k *Keeper) recall(request uint64) (r record, err error) {
	b, err := os.ReadFile(k.file(request))
	if err == nil {
		err = json.Unmarshal(b, &r)
	}
	return r, err
}
