package successor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/sqlerr"
)

// If the primary has no WAL limit, the agent itself drops the slot of a hanging successor and rebuilds it.
func TestBoundsLog(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.o.WALKeep = 48 << 20
	var notices atomic.Int32
	s.o.Notify = func(_, subject, _ string) {
		if subject == "Successor next is being rebuilt" {
			notices.Add(1)
		}
	}

	k, _ := s.open(t)
	if err := s.create(t, k, s.plan(t, k)); err != nil {
		t.Fatal(err)
	}
	waitForChecklist(t, k, "readiness", ready)
	pid := k.registry.successors["next"].control.PID()
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", pid))
	if err != nil {
		t.Fatal(err)
	}

	for child := range strings.FieldsSeq(fmt.Sprint(pid, " ", string(children))) {
		if n, err := strconv.Atoi(child); err != nil || syscall.Kill(n, syscall.SIGSTOP) != nil {
			t.Fatalf("process %s cannot be stopped", child)
		}
	}

	conn := s.pg.Conn(t, "shop")
	if _, err := conn.Exec(t.Context(), "CREATE TABLE filler (v text)"); err != nil {
		t.Fatal(err)
	}
	pacetest.Eventually(t, "the slot is dropped", func() bool {
		if _, err := conn.Exec(t.Context(), "INSERT INTO filler SELECT repeat('x', 1000) FROM generate_series(1, 4000)"); err != nil {
			t.Fatal(err)
		}
		return notices.Load() > 0
	})
	defer s.checkpoint(t)()

	waitForChecklist(t, k, "a new one that streams", func(l []Status) bool {
		return slices.ContainsFunc(l, func(i Status) bool { return i.Item == "streaming" && i.OK })
	})
	if now := k.registry.successors["next"].control.PID(); now == pid || now == 0 {
		t.Errorf("server %d became %d, want a new process", pid, now)
	}
}

func TestStandbyThatStopsReplayingIsBrokenAboveTheWALLimit(t *testing.T) {
	t.Parallel()
	primary := pgtest.StartDetached(t, 5432)
	standby := primary.Follow(t, 5433, "next")
	conn, own := primary.QueryOnly(t).Conn(t, "postgres"), standby.QueryOnly(t).Conn(t, "postgres")
	check := func(keep int64) error {
		v, err := readReplicationState(t.Context(), conn, "next")
		if err == nil {
			_, err = checkReplication(t.Context(), conn, own, keep, v, &checklist{})
		}
		return err
	}

	if _, err := own.Exec(t.Context(), "SELECT pg_wal_replay_pause()"); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Exec(t.Context(), "CREATE TABLE filler AS SELECT generate_series(1, 10000) n"); err != nil {
		t.Fatal(err)
	}
	if err := check(16 << 20); err != nil {
		t.Errorf("check below the limit = %v, want no error", err)
	}
	if err := check(100 << 10); !errors.As(err, new(brokenStandbyError)) {
		t.Errorf("check above the limit = %v, want brokenStandbyError", err)
	}
}

func TestCanceledOrDroppedBuildLeavesNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.o.Rate = 64 << 10 // it would take minutes
	k, _ := s.open(t)
	c := s.plan(t, k)
	defer s.checkpoint(t)()

	for what, end := range map[string]func(context.CancelFunc) error{
		"context": func(cancel context.CancelFunc) error { cancel(); return nil },
		"cancel":  func(context.CancelFunc) error { return k.Cancel("next") },
		"drop":    func(context.CancelFunc) error { return k.Drop(t.Context(), "next") },
	} {
		ctx, cancel := context.WithCancel(t.Context())
		built := make(chan error, 1)
		go func() { built <- k.Create(ctx, c, "hash", 7) }()
		s.copying(t)
		if err := end(cancel); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		if err := <-built; sqlerr.Code(err) != sqlerr.QueryCanceled {
			t.Errorf("%s: %v, want SQLSTATE %q", what, err, sqlerr.QueryCanceled)
		}
		cancel()
		s.nothingLeft(t)
	}
}

// copying waits until a base backup sends data.
func (s *site) copying(t *testing.T) {
	t.Helper()
	pacetest.Eventually(t, "a base backup sends data", func() bool {
		return s.pg.Query(t, "postgres",
			"SELECT count(*) FROM pg_stat_progress_basebackup WHERE backup_streamed > 0")[0][0] != "0"
	})
}

// A build that was killed with its agent starts again, and leaves no second slot, process or directory.
func TestKill(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.o.Rate = 8 << 20 // a few seconds
	k, stop := s.open(t)
	c := s.plan(t, k)
	stop()
	raw, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}

	agent := exec.Command(os.Args[0], "-test.run=^TestAgentToKill$")
	agent.Env = append(os.Environ(), "SUCCESSOR_PLAN="+string(raw), "SUCCESSOR_DIR="+s.o.Dir, "SUCCESSOR_LISTEN="+s.o.Listen,
		"SUCCESSOR_DSN="+s.o.DSN)
	if err := agent.Start(); err != nil {
		t.Fatal(err)
	}
	func() {
		defer s.checkpoint(t)()
		s.copying(t)
	}()

	_ = agent.Process.Kill()
	_ = agent.Wait()
	k, _ = s.open(t)
	if err := s.create(t, k, c); err != nil {
		t.Fatal(err)
	}
	waitForChecklist(t, k, "readiness", ready)
	if got := s.pg.Query(t, "postgres", "SELECT slot_name, active FROM pg_replication_slots"); len(got) != 1 || got[0][1] != "t" {
		t.Errorf("slots: %v, want one active slot", got)
	}
	if err := k.Drop(t.Context(), "next"); err != nil {
		t.Error(err)
	}
	s.nothingLeft(t)
}

// TestAgentToKill is the process that TestKill kills.
func TestAgentToKill(t *testing.T) {
	plan := os.Getenv("SUCCESSOR_PLAN")
	if plan == "" {
		t.Skip("SKIPPED: it is run by TestKill")
	}
	c, err := ParseConfig(plan)
	if err != nil {
		t.Fatal(err)
	}
	k, err := New(Options{Dir: os.Getenv("SUCCESSOR_DIR"), Listen: os.Getenv("SUCCESSOR_LISTEN"), DSN: os.Getenv("SUCCESSOR_DSN")})
	if err != nil {
		t.Fatal(err)
	}
	t.Fatalf("Create = %v, want this process killed before it returns", k.Create(t.Context(), c, "hash", 7))
}
