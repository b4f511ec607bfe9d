package successor

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/sqlerr"
)

func TestTakesOverAndAdoptsTheOldPrimary(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	host, port, _ := strings.Cut(s.o.Listen, ":")
	folder := filepath.Join(s.o.Dir, "next", "run")
	s.o.DSN = fmt.Sprintf("host=%s,%s port=%d,%s user=foreshadow dbname=shop target_session_attrs=read-write",
		s.pg.SocketDir(), folder, s.pg.Port(), port)
	k, _ := s.open(t)
	if err := s.create(t, k, s.plan(t, k)); err != nil {
		t.Fatal(err)
	}
	waitForChecklist(t, k, "readiness", ready)
	next, err := k.Server("next")
	if err != nil {
		t.Fatal(err)
	}
	if h, p := next.Address(); h != host || fmt.Sprint(p) != port || next.Slot() != "successor_next" {
		t.Errorf("address = %s:%d, slot = %s; want %s and successor_next", h, p, next.Slot(), s.o.Listen)
	}
	if err := next.Begin(); err != nil {
		t.Fatal(err)
	}
	if err := k.Drop(t.Context(), "next"); sqlerr.Code(err) != sqlerr.ObjectInUse {
		t.Errorf("Drop during a switchover = %v, want SQLSTATE 55006", err)
	}
	if err := s.pg.Stop(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	if err := next.Control().Command(t.Context(), "pg_ctl", "promote", "--wait", "--pgdata="+next.Control().Dir()).Run(); err != nil {
		t.Fatal(err)
	}
	if err := next.MarkPromoted(); err != nil {
		t.Fatal(err)
	}
	if err := k.Drop(t.Context(), "next"); sqlerr.Code(err) != sqlerr.ObjectNotInState {
		t.Errorf("Drop of the primary = %v, want SQLSTATE 55000", err)
	}
	killed := func() {
		t.Helper()
		before := next.Control().PID()
		if err := syscall.Kill(before, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		waitForChecklist(t, k, "primary after it was killed", func(l []Status) bool {
			pid := next.Control().PID()
			return pid != 0 && pid != before && s.ask(t, k, "SELECT 'up'") == "up" && l[0].State == Primary
		})
	}
	killed()
	number, _ := strconv.Atoi(port)
	if err := k.Adopt(Follower{Of: "next", Dir: next.Control().Dir(), Host: folder, Port: number}); err != nil { // it followed for a while
		t.Fatal(err)
	}
	if next, err = k.Server("next"); err == nil {
		err = next.MarkPromoted()
	}
	if err != nil {
		t.Fatal(err)
	}
	killed()

	s.follow(t, k, next)
	waitForChecklist(t, k, "readiness of the old primary", func(l []Status) bool {
		return len(l) > 1 && l[1].Name == "next_previous" && l[1].State == Ready
	})
	if err := k.Drop(t.Context(), "next_previous"); err != nil {
		t.Error(err)
	}
	if !s.pg.Running() || s.ask(t, k, "SELECT count(*)::text FROM pg_replication_slots") != "0" {
		t.Error("the old primary was ended, or its slot is left")
	}
}

// follow makes the old primary a standby of the new one, as a switchover does.
func (s *site) follow(t *testing.T, k *Keeper, next *Server) {
	t.Helper()
	if got := s.ask(t, k, "SELECT slot_name::text FROM pg_create_physical_replication_slot('old', true)"); got != "old" {
		t.Fatalf("new slot = %s, want old", got)
	}
	control, err := postgres.NewControl("", s.pg.Dir(), "")
	if err != nil {
		t.Fatal(err)
	}

	text, err := postgres.FormatSettings(map[string]string{"primary_conninfo": next.DSN(""),
		"primary_slot_name": "old"})
	if err == nil {
		err = control.WriteFile("postgresql.auto.conf", []byte(text))
	}
	if err == nil {
		err = control.WriteFile(postgres.StandbySignal, nil)
	}
	if err == nil {
		err = s.pg.Start(t.Context())
	}
	if err == nil {
		err = k.Adopt(Follower{Of: "next", Dir: s.pg.Dir(), Host: s.pg.SocketDir(), Port: s.pg.Port(), Slot: "old"})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// A standby that was briefly promoted is rebuilt when the switchover is abandoned.
func TestPartsFromPrimary(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	k, _ := s.open(t)
	if err := s.create(t, k, s.plan(t, k)); err != nil {
		t.Fatal(err)
	}

	waitForChecklist(t, k, "readiness", ready)
	next, err := k.Server("next")
	if err == nil {
		err = next.Begin()
	}
	if err == nil {
		err = next.Control().Command(t.Context(), "pg_ctl", "promote", "--wait", "--pgdata="+next.Control().Dir()).Run()
	}
	if err == nil {
		err = next.Control().Stop(t.Context())
	}
	if err == nil {
		err = next.Control().WriteFile(postgres.StandbySignal, nil)
	}
	if err == nil {
		err = next.Abandon()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer s.checkpoint(t)()

	since := time.Now()
	waitForChecklist(t, k, "readiness of a new one", func(l []Status) bool {
		return ready(l) && l[0].CheckedAt.After(since) && s.ask(t, k, "SELECT timeline_id::text FROM pg_control_checkpoint()") == "1"
	})
}

func TestStoppedPrimaryRestartsOnlyAfterRebootIfNotReplaced(t *testing.T) {
	t.Parallel()
	server := pgtest.StartDetached(t, 5432)
	o := Options{Dir: pgtest.Dir(t), Log: slog.New(slog.NewTextHandler(t.Output(), nil))}
	k := &Keeper{opts: o, registry: newRegistry(o)}
	if err := os.Symlink(filepath.Dir(server.Dir()), filepath.Join(k.opts.Dir, "next")); err != nil {
		t.Fatal(err)
	}

	s, err := k.registry.newSuccessor(record{State: Primary, Whole: true, Config: Config{Name: "next"}})
	if err != nil {
		t.Fatal(err)
	}
	k.registry.successors["next"] = s
	k.reconcile(t.Context(), nil, s, nil)
	if err := server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	k.reconcile(t.Context(), nil, s, nil)
	if server.Running() {
		t.Error("the stopped primary was restarted, want it left down")
	}

	restart := func() {
		t.Helper()
		if err := k.registry.update(s, func(r *record) { r.Boot = "the host's life before" }); err != nil {
			t.Fatal(err)
		}
		k.reconcile(t.Context(), nil, s, nil)
	}

	restart()
	if !server.Running() {
		t.Error("the primary is down after a reboot, want it running")
	}
	if err := server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	k.reconcile(t.Context(), pgtest.Start(t).Conn(t, "postgres"), s, nil)
	restart()
	if server.Running() {
		t.Error("there are two primaries after the host's start")
	}

	if err := server.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	k.reconcile(t.Context(), nil, s, nil)
	if err := server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	restart()
	if !server.Running() {
		t.Error("the reinstated primary is down after a reboot, want it running")
	}
}

func TestFormerPrimaryGetsTheAgentsNewPassword(t *testing.T) {
	t.Parallel()
	dir := pgtest.Dir(t)
	file := filepath.Join(dir, "pgpass")
	k := &Keeper{source: source{dsn: "host=/nowhere password=ne:w"}, registry: newRegistry(Options{Dir: dir})}
	s, err := k.registry.newSuccessor(record{Config: Config{Name: "next_previous"}, Follower: &Follower{Dir: filepath.Join(dir, "data"), Pass: file}})
	if err == nil {
		err = s.control.WriteFile(file, []byte("*:*:*:*:old\n"))
	}
	if err == nil {
		err = k.keepFollowing(t.Context(), s)
	}
	if text, _ := os.ReadFile(file); err != nil || string(text) != "*:*:*:*:ne\\:w\n" {
		t.Errorf("password file = %q, %v; want the new password", text, err)
	}
}
