package successor

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

// TestLeavesTablespaces holds that a successor never writes to the primary's tablespaces, whose folders the log names. It
// stops where one is created, and says why.
func TestLeavesTablespaces(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED: make long runs it")
	}
	t.Parallel()
	s := newSite(t, "recovery_min_apply_delay=1h", "hot_standby_feedback=on")
	k, _ := s.open(t)
	if err := s.create(t, k, s.plan(t, k)); err != nil {
		t.Fatal(err)
	}
	until(t, k, "readiness", ready)
	if got := s.ask(t, k, "SELECT current_setting('recovery_min_apply_delay') || current_setting('hot_standby_feedback')"); got != "0off" {
		t.Errorf("it is late, or keeps the primary from vacuuming: %s", got)
	}

	server := k.registry.successors["next"].control
	before := server.PID()
	folder := filepath.Join(pgtest.Dir(t), "fast")
	if err := server.MakeDir(folder); err != nil {
		t.Fatal(err)
	}
	s.pg.Exec(t, "shop", "CREATE TABLESPACE fast LOCATION '"+folder+"'")
	s.pg.Exec(t, "shop", "CREATE TABLE quick TABLESPACE fast AS SELECT generate_series(1, 1000) n")
	k.registry.successors["next"].work.Lock()
	k.registry.successors["next"].configured = k.registry.successors["next"].configured.Add(-configureEvery)
	k.registry.successors["next"].work.Unlock()

	until(t, k, "reason", lacks("checks", "tablespaces"))
	until(t, k, "end of the server that found it", func([]Status) bool { return server.PID() != before })
	if links, err := os.ReadDir(filepath.Join(server.Dir(), "pg_tblspc")); err != nil || len(links) > 0 {
		t.Errorf("the successor has links to tablespaces: %v %v", links, err)
	}
}

// TestLeavesDisk holds that a successor makes room before its disk is full, as it may be the primary's: it would go on to
// receive log even where it cannot replay it.
func TestLeavesDisk(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED: make long runs it")
	}
	t.Parallel()
	s := newSite(t)
	var why atomic.Value
	s.o.Tell = func(_, subject, text string) {
		if subject == "Successor next is being rebuilt" {
			why.Store(text)
		}
	}

	k, stop := s.open(t)
	if err := s.create(t, k, s.plan(t, k)); err != nil {
		t.Fatal(err)
	}

	server := k.registry.successors["next"].control
	stop()
	s.reserve = 1 << 60
	k, _ = s.open(t)
	until(t, k, "end of the successor", func([]Status) bool {
		_, err := os.Stat(server.Dir())
		return errors.Is(err, fs.ErrNotExist) && len(s.pg.Query(t, "postgres", "SELECT slot_name FROM pg_replication_slots")) == 0
	})
	if text, _ := why.Load().(string); !strings.Contains(text, "free on the successor's disk") {
		t.Errorf("people were told %q", text)
	}
}

// TestLeavesSlots holds that an agent which had the same idea as another one does not take the other's slot away.
func TestLeavesSlots(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED: make long runs it")
	}
	t.Parallel()
	s := newSite(t)
	k, _ := s.open(t)
	c := s.plan(t, k)
	s.pg.Exec(t, "postgres", "SELECT pg_create_physical_replication_slot('successor_next', true)")
	if err := s.create(t, k, c); err == nil || !strings.Contains(err.Error(), "already exists") {
		t.Errorf("built with the slot of another agent: %v", err)
	}
	if got := s.pg.Query(t, "postgres", "SELECT slot_name FROM pg_replication_slots"); len(got) != 1 {
		t.Errorf("slots: %v", got)
	}
	s.pg.Exec(t, "postgres", "SELECT pg_drop_replication_slot('successor_next')")
	s.nothingLeft(t)
}
