package erasure

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"foreshadow/agent/config"
	"foreshadow/agent/database"
	"foreshadow/agent/governance/snapshots"
	"foreshadow/agent/mirror"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/inputs"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/agent/successor"
	"foreshadow/agent/successor/coordinator"
	"foreshadow/agent/successor/switchover"
	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/catalog"
	"foreshadow/sql/engine"
	"foreshadow/sql/sqlerr"
)

const shopSQL = `CREATE TABLE people (id int PRIMARY KEY, email text);
CREATE TABLE orders (id int PRIMARY KEY, person int REFERENCES people, replaces int REFERENCES orders);
CREATE TABLE prices (amount numeric(4, 1), at timestamptz, PRIMARY KEY (amount, at));
CREATE TABLE cards (id int PRIMARY KEY, number text);
CREATE TABLE restored (id int PRIMARY KEY);
INSERT INTO people VALUES (1, 'marker'), (2, 'other');
INSERT INTO orders VALUES (10, 1, 11), (11, 2, 10), (12, 2, NULL);
INSERT INTO prices VALUES (10.5, '2026-01-01 12:00+00');
INSERT INTO cards VALUES (1, 'marker'), (2, 'other');
INSERT INTO restored VALUES (1);
CREATE VIEW emails AS SELECT email FROM people;
CREATE MATERIALIZED VIEW mailing AS TABLE emails;
CREATE MATERIALIZED VIEW unrelated AS TABLE prices`

// shop is a Service for a primary with real capture.
type shop struct {
	*Service
	primary *pgtest.Server
}

func startShop(t *testing.T) shop {
	primary := pgtest.Start(t, "wal_level=logical")
	primary.CreateDatabase(t, "shop")
	primary.Exec(t, "shop", shopSQL)

	settings, err := config.Default()
	requireNoError(t, err)
	dir, dsn, log := pgtest.Dir(t), primary.DSN("postgres", "shop"), slog.New(slog.DiscardHandler)
	settings.Source.DSN = dsn
	settings.Server.DataDir = dir
	s := &Service{Dir: filepath.Join(dir, "erasures"), Exports: filepath.Join(dir, "exports"), Log: log,
		Requests: func() []state.Request { return nil }}

	s.Mirror, err = mirror.New(mirror.Options{Dir: pgtest.Dir(t), SourceDSN: dsn, CatalogSQL: catalog.SQL})
	requireNoError(t, err)
	s.Databases = database.New(database.Options{Settings: settings, Mirror: s.Mirror, Log: log, StalePins: plan.PinPrefix,
		Gap: func(shadow.Gap) {}})
	requireNoError(t, s.Databases.OpenKnown(t.Context()))
	s.Guard = newGuard(s.Databases)

	var running sync.WaitGroup
	running.Go(func() { _ = s.Mirror.Run(t.Context()) })
	running.Go(func() { _ = s.Databases.Run(t.Context()) })
	t.Cleanup(func() {
		running.Wait()
		requireNoError(t, s.Databases.Close())
	})

	s.Instances, err = orchestrator.New(orchestrator.Options{Dir: pgtest.Dir(t), Schema: inputs.Schema{Mirror: s.Mirror},
		Source: inputs.New(inputs.Options{Settings: settings, Databases: s.Databases, Log: log}).Instance})
	requireNoError(t, err)
	t.Cleanup(func() { requireNoError(t, s.Instances.Close()) })
	s.Successors, err = coordinator.Open(t.Context(), coordinator.Options{
		Keeper:   successor.Options{Dir: pgtest.Dir(t), Listen: pgtest.FreeAddress(t), DSN: dsn, Log: log},
		Switcher: switchover.Options{Dir: pgtest.Dir(t), DSN: dsn, Slots: func() []switchover.Slot { return nil }, Log: log}})
	requireNoError(t, err)
	t.Cleanup(func() { requireNoError(t, s.Successors.Close()) })
	s.Snapshots, err = snapshots.New(snapshots.Options{Dir: filepath.Join(dir, "evidence"), Exports: s.Exports, Log: log})
	requireNoError(t, err)

	<-s.Mirror.Ready()
	requireNoError(t, s.Databases.WaitReady(t.Context(), "shop"))
	requireNoError(t, s.Databases.WaitCopied(t.Context(), "shop"))
	return shop{s, primary}
}

func (s shop) oid(t *testing.T, table string) uint32 {
	rows := s.primary.Query(t, "shop", "SELECT coalesce(to_regclass('"+table+"')::oid, 0)")
	oid, err := strconv.ParseUint(rows[0][0], 10, 32)
	requireNoError(t, err)
	return uint32(oid)
}

// erase returns the statement for a column, or for the rows in which it has one of some values.
func erase(table, column string, values ...string) ast.Erase {
	st := ast.Erase{Table: []string{"public", table}, Columns: []string{column}}
	for _, value := range values {
		st.Keys = append(st.Keys, []string{value})
	}
	return st
}

// plan plans a statement for a login that may read some tables, or all if readable is nil.
func (s shop) plan(t *testing.T, st ast.Erase, readable []uint32) (*Plan, error) {
	in := engine.Intent{Source: "shop", Tables: []uint32{s.oid(t, st.Table[1])}, Readable: readable}
	return s.Plan(t.Context(), &state.Propose{}, in, st)
}

func (s shop) propose(t *testing.T, id uint64, st ast.Erase) (*Plan, state.Request) {
	t.Helper()
	p, err := s.plan(t, st, nil)
	requireNoError(t, err)
	r := requestFor(t, id, state.Executing, *p)
	r.Hash = fmt.Sprint("hash ", id)
	return p, r
}

// The subtests share the servers, and run in turn because an erasure pauses capture.
func TestService(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	t.Run("PlanRefusesWhatItCannotFindOrMustNotCount", s.testRefusals)
	t.Run("PlanListsDependentsAndCopiesButNoKeys", s.testPlan)
	t.Run("KeysAreComparedAsTheHistoryStoresThem", s.testKeys)
	t.Run("ExecutionEmptiesCachesAndKeepsOnlyItsReceipt", s.testExecute)
	t.Run("RestoredHistoryIsWithheldUntilARepetition", s.testRepetition)
}

func (s shop) testRefusals(t *testing.T) {
	nothing := []uint32{}
	for _, c := range []struct {
		st       ast.Erase
		readable []uint32
		want     string
	}{
		{erase("missing", "id"), nil, sqlerr.UndefinedTable},
		{erase("people", "missing"), nil, sqlerr.UndefinedColumn},
		{erase("people", "id", "one"), nil, "22P02"},
		{erase("people", "email", strings.Repeat("x", 1<<20)), nil, sqlerr.ProgramLimitExceeded},
		{erase("people", "email", "marker"), nothing, sqlerr.InsufficientPrivilege},
		{erase("people", "email", "marker"), []uint32{s.oid(t, "people")}, ""},
		{erase("people", "email"), nothing, ""},
		{erase("people", "id", "1"), nothing, ""},
		{erase("orders", "person", "1"), nothing, ""},
	} {
		if _, err := s.plan(t, c.st, c.readable); sqlerr.Code(err) != c.want {
			t.Errorf("plan for %v%v with readable tables %v: %v, want SQLSTATE %q", c.st.Table, c.st.Columns, c.readable, err, c.want)
		}
	}
}

func (s shop) testPlan(t *testing.T) {
	requireNoError(t, os.MkdirAll(filepath.Join(s.Exports, "unreadable"), 0o700))
	defer os.RemoveAll(s.Exports)

	p, r := s.propose(t, 1, erase("people", "email", "marker"))
	wantEqual(t, "action", p.Action, "ERASE FROM public.people WHERE (email) IN (/* 1 withheld */)")
	wantEqual(t, "the request has the key", strings.Contains(r.Plan, "marker"), false)
	wantEqual(t, "keys", s.Keys(r), "('marker')")
	wantEqual(t, "current rows", p.Kept, 1)
	wantEqual(t, "copies", p.Copies, []string{"history of materialized view public.mailing", "export unreadable"})
	wantEqual(t, "dependents", p.Dependents, []Dependent{ // orders 10 and 11 reference each other
		{Table: "public.orders", Columns: []string{"replaces"}, Current: 2},
		{Table: "public.orders", Columns: []string{"person"}, Current: 1}})

	again, _ := s.propose(t, 2, erase("people", "email", "marker"))
	wantEqual(t, "the same keys have the same hash", again.Digest == p.Digest, false)
}

func (s shop) testKeys(t *testing.T) {
	price := func(amount string) ast.Erase {
		return ast.Erase{Table: []string{"public", "prices"}, Columns: []string{"amount", "at"},
			Keys: [][]string{{amount, "2026-01-01 13:00+01"}}}
	}
	st := price("1.05e1")
	p, r := s.propose(t, 1, st)
	wantEqual(t, "keys", s.Keys(r), "('10.5', '2026-01-01 12:00:00+00')")
	wantEqual(t, "matching rows", p.Kept, 1)
	wantEqual(t, "the statement's keys", st.Keys, price("1.05e1").Keys)

	p, _ = s.propose(t, 2, price("10.54"))
	wantEqual(t, "rows that match a key only if it is rounded", p.Kept, 0)
}

func (s shop) testExecute(t *testing.T) {
	s.primary.Exec(t, "shop", "DELETE FROM cards WHERE id = 1")
	st := erase("cards", "id", "1", "2")
	p, r := s.propose(t, 1, st)
	wantEqual(t, "versions, changes and current rows", []int64{p.Versions, p.Changes, p.Kept}, []int64{1, 1, 1})

	hasValue := fillCache(s.Databases)
	receipt, err := s.Execute(t.Context(), r)
	requireNoError(t, err)
	wantEqual(t, "receipt", receipt, p.Action+": erased from 1 row versions and 1 changes. "+
		"Not erased: 1 current rows or newest changes; "+notExamined)
	wantEqual(t, "a cache has its value", hasValue(), false)
	wantEqual(t, "keys", s.Keys(r), "")

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	repeated, err := s.Execute(ended, r)
	requireNoError(t, err)
	wantEqual(t, "receipt of a repeated execution", repeated, receipt)

	p, _ = s.propose(t, 2, st)
	wantEqual(t, "remaining versions and changes", p.Versions+p.Changes, 0)
}

func (s shop) testRepetition(t *testing.T) {
	s.primary.Exec(t, "shop", "DELETE FROM restored")
	st := erase("restored", "id", "1")
	withheld := func() (oids []uint32) {
		s.Guard.compare()
		for _, w := range s.Databases.List()[0].Shadow.Withheld() {
			oids = slices.Concat(oids, w.OIDs)
		}
		return oids
	}
	markExecuted := func(r state.Request) {
		r.Phase = state.Executed
		r.ChangedAt = state.Millis(time.Now().UnixMilli())
		s.Guard.add([]state.Request{r})
	}

	_, original := s.propose(t, 10, st)
	markExecuted(original) // but the history lacks it, as after a restore
	wantEqual(t, "withheld tables", withheld(), []uint32{s.oid(t, "restored")})

	otherTable := erase("cards", "id", "1")
	otherTable.Repeats = original.ID
	if _, err := s.plan(t, otherTable, nil); sqlerr.Code(err) != sqlerr.ObjectNotInState {
		t.Errorf("repetition on another table: %v, want SQLSTATE %s", err, sqlerr.ObjectNotInState)
	}

	st.Repeats = original.ID
	_, repetition := s.propose(t, 11, st)
	_, err := s.Execute(t.Context(), repetition)
	requireNoError(t, err)
	markExecuted(repetition)
	wantEqual(t, "withheld tables after the repetition", withheld(), nil)
}
