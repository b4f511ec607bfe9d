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

func TestLeavesThePrimarysTablespacesUntouched(t *testing.T) {
	t.Parallel()
	s := newSite(t, "recovery_min_apply_delay=1h", "hot_standby_feedback=on")
	k, _ := s.open(t)
	if err := s.create(t, k, s.plan(t, k)); err != nil {
		t.Fatal(err)
	}
	waitForChecklist(t, k, "readiness", ready)
	if got := s.ask(t, k, "SELECT current_setting('recovery_min_apply_delay') || current_setting('hot_standby_feedback')"); got != "0off" {
		t.Errorf("recovery_min_apply_delay and hot_standby_feedback = %s, want 0off", got)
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

	waitForChecklist(t, k, "reason", lacks("checks", "tablespaces"))
	waitForChecklist(t, k, "end of the server that found it", func([]Status) bool { return server.PID() != before })
	if links, err := os.ReadDir(filepath.Join(server.Dir(), "pg_tblspc")); err != nil || len(links) > 0 {
		t.Errorf("the successor has links to tablespaces: %v %v", links, err)
	}
}

func TestLeavesReservedDiskSpaceByRemovingTheSuccessor(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var why atomic.Value
	s.o.Notify = func(_, subject, text string) {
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
	waitForChecklist(t, k, "end of the successor", func([]Status) bool {
		_, err := os.Stat(server.Dir())
		return errors.Is(err, fs.ErrNotExist) && len(s.pg.Query(t, "postgres", "SELECT slot_name FROM pg_replication_slots")) == 0
	})
	if text, _ := why.Load().(string); !strings.Contains(text, "free on the successor's disk") {
		t.Errorf("notice = %q, want one about the successor's disk", text)
	}
}

func TestLeavesAnotherAgentsSlotInPlace(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	k, _ := s.open(t)
	c := s.plan(t, k)
	s.pg.Exec(t, "postgres", "SELECT pg_create_physical_replication_slot('successor_next', true)")
	if err := s.create(t, k, c); err == nil || !strings.Contains(err.Error(), "already exists") {
		t.Errorf("Create with another agent's slot = %v, want a refusal", err)
	}
	if got := s.pg.Query(t, "postgres", "SELECT slot_name FROM pg_replication_slots"); len(got) != 1 {
		t.Errorf("slots: %v, want the other agent's", got)
	}
	s.pg.Exec(t, "postgres", "SELECT pg_drop_replication_slot('successor_next')")
	s.nothingLeft(t)
}
