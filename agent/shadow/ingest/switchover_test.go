package ingest

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/successor/switchover"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/cluster/state"

	"github.com/jackc/pgx/v5"
)

// successor is a standby without a keeper.
type successor struct{ *pgtest.Detached }

func (s successor) Control() *postgres.Control { return s.Detached.Control }
func (s successor) Address() (string, int)     { return s.Host, s.Port }
func (s successor) Slot() string               { return s.Detached.Slot }
func (s successor) Begin() error               { return nil }
func (s successor) Abandon() error             { return nil }
func (s successor) MarkPromoted() error        { return nil }

// switcher plans and executes a switch from one server to another.
func switcher(t *testing.T, dsn string, next *pgtest.Detached, slots ...switchover.Slot) (*switchover.Switcher, func()) {
	t.Helper()
	s, err := switchover.New(switchover.Options{Dir: t.TempDir(), DSN: dsn, Slots: func() []switchover.Slot { return slots },
		Standby: func(string) (switchover.Standby, error) { return successor{next}, nil },
		Ready:   func(string) []switchover.Item { return nil }, Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
	if err != nil {
		t.Fatal(err)
	}

	return s, func() {
		t.Helper()
		plan, err := s.Plan(t.Context(), "next", map[string]string{"address": "keep"})
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(plan)
		if err != nil {
			t.Fatal(err)
		}
		receipt, err := s.Execute(t.Context(), state.Request{ID: 1, Plan: string(text)})
		if err != nil {
			t.Fatal(err)
		}
		t.Log(receipt)
	}
}

func TestSwitchoverLeavesNoGap(t *testing.T) {
	t.Parallel()
	first := pgtest.StartDetached(t, 5432)
	pg := first.QueryOnly(t)
	pg.Exec(t, "postgres", accSchema)
	pg.CreateDatabase(t, "idle")
	pg.Exec(t, "idle", accSchema)
	next := first.Follow(t, 5433, "next")
	dsn := fmt.Sprintf("host=%s,%s port=5432,5433 user=postgres target_session_attrs=read-write dbname=", first.Host, next.Host)
	s, change := switcher(t, dsn+"postgres", next, switchover.Slot{Database: "postgres", Name: "foreshadow"},
		switchover.Slot{Database: "idle", Name: "foreshadow_idle"})
	a := launchAs(t, pg, dsn+"postgres", shadow.Options{Dir: t.TempDir()}, Options{Handover: s.Handover})
	idle := launchFrom(t, pg, capture.Options{DSN: dsn + "idle", Slot: "foreshadow_idle", Publication: "idle"},
		shadow.Options{Dir: t.TempDir()}, Options{Handover: s.Handover})
	a.ready()
	idle.ready()
	before := a.remember()
	written := make(chan struct{})
	go func() { // until the server stops
		defer close(written)
		c, err := pgx.Connect(t.Context(), first.DSN("postgres"))
		for n := 0; err == nil; n++ {
			_, err = c.Exec(t.Context(), "UPDATE acc SET v = v + 1 WHERE id = 1 + $1 % 50", n)
		}
	}()

	change()
	<-written
	second := next.QueryOnly(t)
	a.pg, a.conn = second, nil
	second.Exec(t, "postgres", "UPDATE acc SET v = v + 1 WHERE id < 20; DELETE FROM acc WHERE id = 1")
	a.catchUp()
	a.awaitEqual("acc")
	a.checkHistory(before)
	proven(t, first, a)
	if n := a.timeline(); n != 2 {
		t.Errorf("timeline %d is followed, want 2", n)
	}

	second.Exec(t, "idle", "UPDATE acc SET v = -1 WHERE id < 20")
	var oid uint32
	if _, err := fmt.Sscan(second.Query(t, "idle", "SELECT 'acc'::regclass::oid::text")[0][0], &oid); err != nil {
		t.Fatal(err)
	}
	pacetest.Eventually(t, "the idle database's change is there", func() bool {
		rows, err := idle.shadowed(oid, 0)
		return err == nil && len(rows) > 0 && strings.Count(strings.Join(rows, "\n")+"\n", "|-1\n") == 19
	})
	proven(t, first, idle)
}

// proven checks that there is no gap, or that it is recorded where the server's own pg_waldump is missing for the proof.
func proven(t *testing.T, server *pgtest.Detached, a *agent) {
	t.Helper()
	version, err := server.Command(t.Context(), "pg_waldump", "--version").Output()
	if err == nil && strings.Contains(string(version), fmt.Sprintf("(PostgreSQL) %d", pgtest.Major(t))) {
		a.checkNoGaps()
	} else if g := a.gaps(); len(g) != 1 || !strings.Contains(g[0], "ahead of the stored position") {
		t.Errorf("gaps without a proof: %q; want one for the slot that is ahead", g)
	}
}
