package snapshots

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/shadow"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// pinPrefix is the name prefix of the shadow's pins for snapshots. The request ID follows.
const pinPrefix = "snapshot:"

func pin(request uint64) string { return fmt.Sprint(pinPrefix, request) }

// Release removes a database's pins for snapshots that governance does not know, as after reinitialization. held
// returns the IDs of the known snapshots, including those being created.
func Release(ctx context.Context, db *shadow.DB, held func() (requests []uint64, err error)) (released int, err error) {
	all, err := db.Pins(ctx) // before calling held, so that no new pin appears unknown
	all = slices.DeleteFunc(all, func(p shadow.Pin) bool { return !strings.HasPrefix(p.Name, pinPrefix) })
	if err != nil || len(all) == 0 {
		return 0, err
	}
	requests, err := held()
	if err != nil {
		return 0, err
	}
	for _, p := range all {
		known := slices.ContainsFunc(requests, func(id uint64) bool { return pin(id) == p.Name })
		if known {
			continue
		}
		if err := db.Unpin(ctx, p.Name); err != nil {
			return released, err
		}
		released++
	}
	return released, nil
}

// Create executes an approved CREATE SNAPSHOT and returns the receipt for the audit log. It is idempotent.
func (k *Keeper) Create(ctx context.Context, r state.Request) (string, error) {
	if done, err := k.readRecord(r.ID); err == nil && done.Request == r.Hash { // completed before a crash
		return evidence.Receipt(done.Tables)
	}
	plan, at, err := PlanOf(r)
	if err != nil {
		return "", err
	}
	s, err := k.o.Source(plan.Source.Database)
	if err != nil {
		return "", err
	}
	tables := make([]uint32, len(plan.Tables))
	for i, t := range plan.Tables {
		tables[i] = t.OID
	}
	if err := s.Shadow.PinFor(ctx, pin(r.ID), at, tables); err != nil {
		return "", err
	}
	var made record
	err = k.o.Sparing(ctx, func(ctx context.Context) (err error) {
		made, err = create(ctx, s, plan, at)
		return err
	})
	made.Request = r.Hash
	if err == nil {
		err = os.MkdirAll(k.o.Dir, 0o700)
	}
	if err == nil {
		err = durable.WriteJSON(k.file(r.ID), made)
	}
	if err != nil {
		return "", errors.Join(err, s.Shadow.Unpin(context.WithoutCancel(ctx), pin(r.ID)))
	}
	return evidence.Receipt(made.Tables)
}

// PlanOf returns a snapshot's approved plan and its LSN.
func PlanOf(r state.Request) (p evidence.Plan, at history.LSN, err error) {
	if err = json.Unmarshal([]byte(r.Plan), &p); err == nil {
		at, err = history.ParseLSN(p.Source.Position)
	}
	if err != nil {
		err = fmt.Errorf("read the plan of request %d: %w", r.ID, err)
	}
	return p, at, err
}

// create hashes every table.
func create(ctx context.Context, s Source, plan evidence.Plan, at history.LSN) (record, error) {
	secret := make([]byte, 32)
	_, _ = rand.Read(secret) // never fails
	made := record{Secret: hex.EncodeToString(secret), Tables: make([]evidence.Table, len(plan.Tables))}
	if changes, err := s.Shadow.Former(ctx, 0); err != nil {
		return made, err
	} else if len(changes) > 0 {
		made.Labeled = changes[0].N
	}
	for i, p := range plan.Tables {
		t, err := describe(ctx, s, p, at)
		if err == nil {
			t.Rows, t.Hash, err = hashAsOf(ctx, s.Shadow, p, at, &made)
		}
		if err != nil {
			return made, err
		}
		made.Tables[i] = t
	}
	return made, nil
}

// describe returns a table's definition at an LSN.
func describe(ctx context.Context, s Source, p evidence.Planned, at history.LSN) (t evidence.Table, err error) {
	shape, err := s.Shadow.At(ctx, history.Named{OID: p.OID}, history.AsOf{LSN: at})
	if err != nil {
		return t, err
	}
	if shape == nil {
		return t, sqlerr.New(sqlerr.UndefinedTable, "table \"%s.%s\" is not captured", p.Schema, p.Name)
	}
	types, err := s.Types(ctx, shape.Columns)
	if err != nil {
		return t, err
	}
	t = evidence.Table{Schema: p.Schema, Name: p.Name, Folder: evidence.TableDir(p.Schema, p.Name),
		Columns: make([]evidence.Column, len(types))}
	for i, c := range shape.Columns {
		t.Columns[i] = evidence.Column{Name: c.Name, Type: types[i]}
	}
	now, err := s.Shadow.State(ctx)
	if logged, ok := now.Tables[p.OID]; shape.Parent == 0 && (!ok || logged.Unlogged || logged.Relation.Identity == 'n') {
		t.Note = "its changes are not in the log: its rows are as they were last read before the position"
	}
	return t, err
}

type DropPlan struct {
	Drop     string `json:"drop"`
	Database string `json:"database"`
	Request  uint64 `json:"request"` // the request that created the snapshot
}

// Drop executes an approved DROP SNAPSHOT. It is idempotent.
func (k *Keeper) Drop(ctx context.Context, r state.Request) error {
	var d DropPlan
	if err := json.Unmarshal([]byte(r.Plan), &d); err != nil {
		return fmt.Errorf("read the plan of request %d: %w", r.ID, err)
	}
	s, err := k.o.Source(d.Database)
	if err != nil {
		return err
	}
	if err := s.Shadow.Unpin(ctx, pin(d.Request)); err != nil {
		return err
	}
	if err := os.Remove(k.file(d.Request)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the record of a snapshot: %w", err)
	}
	return nil
}

// Line is the result for one table of a snapshot, or for a whole export.
type Line struct {
	Relation string
	State    string
	Rows     int64
	Detail   string
}

// Verify rehashes a snapshot's rows and compares them with the hashes that the audit log recorded at its creation.
func (k *Keeper) Verify(ctx context.Context, r state.Request, each func(Line) error) error {
	plan, at, err := PlanOf(r)
	if err != nil {
		return err
	}
	s, err := k.o.Source(plan.Source.Database)
	if err != nil {
		return err
	}
	made, err := k.checkedRecord(r, plan)
	if err != nil {
		return err
	}
	return k.o.Sparing(ctx, func(ctx context.Context) error {
		for i, p := range plan.Tables {
			t := made.Tables[i]
			line := Line{t.Schema + "." + t.Name, "equal", 0, ""}
			var hash string
			if line.Rows, hash, err = hashAsOf(ctx, s.Shadow, p, at, &made); err != nil {
				return err
			}
			if hash != t.Hash {
				line.State, line.Detail = "different", fmt.Sprintf("it had %d rows with another hash", t.Rows)
			}
			if err := each(line); err != nil {
				return err
			}
		}
		return nil
	})
}

// checkedRecord loads a snapshot's record and checks it against the audit log.
func (k *Keeper) checkedRecord(r state.Request, plan evidence.Plan) (record, error) {
	made, err := k.readRecord(r.ID)
	if err != nil || len(made.Tables) != len(plan.Tables) {
		return made, sqlerr.New(sqlerr.ObjectNotInState, "the agent's record of snapshot \"%s\" is lost",
			r.Target.Name).WithHint("Restore %s from a backup, or drop the snapshot and create it again.", k.o.Dir)
	}
	if receipt, err := evidence.Receipt(made.Tables); err != nil || receipt != r.Message {
		return made, sqlerr.New(sqlerr.ObjectNotInState,
			"the agent's record of snapshot \"%s\" does not match the audit log", r.Target.Name).
			WithHint("A file in the agent's data directory has been modified.")
	}
	return made, nil
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
