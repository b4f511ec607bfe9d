package successor

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/pace/pacetest"
)

// site is a primary with a role for the agent, and a keeper beside it.
type site struct {
	pg      *pgtest.Server
	o       Options
	reserve int64 // of the disk; the default when 0
}

func newSite(t testing.TB, settings ...string) *site {
	t.Helper()
	pg := pgtest.Start(t, settings...)
	pg.Exec(t, "postgres", "CREATE ROLE foreshadow LOGIN REPLICATION; GRANT pg_monitor TO foreshadow")
	pg.CreateDatabase(t, "shop")
	pg.Exec(t, "shop", `CREATE TABLE orders (id int PRIMARY KEY, note text);
		INSERT INTO orders SELECT i, repeat('x', 100) FROM generate_series(1, 20000) i`)
	return &site{pg: pg, o: Options{Dir: filepath.Join(pgtest.Dir(t), "successors"), Listen: pgtest.FreeAddress(t),
		DSN: pg.DSN("foreshadow", "shop"), CheckEvery: 100 * time.Millisecond, Rehearsed: time.Now,
		Log: slog.New(slog.NewTextHandler(t.Output(), nil))}}
}

// open starts a keeper as the agent does, and ends it as a restart of the agent would. What is left at the test's end is
// dropped.
func (s *site) open(t testing.TB) (k *Keeper, stop func()) {
	t.Helper()
	k, err := New(s.o)
	if err != nil {
		t.Fatal(err)
	}
	k.config.dumpCache, k.buildPollInterval, k.reserve = time.Second, 50*time.Millisecond, cmp.Or(s.reserve, k.reserve)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- k.Run(ctx) }()
	stopped := false
	stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		if err := errors.Join(k.Close(), <-ended); err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(func() {
		stop()
		if err := k.Remove(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return k, stop
}

func (s *site) plan(t testing.TB, k *Keeper) Config {
	t.Helper()
	c, err := k.Plan(t.Context(), Request{Name: "next", Source: "shop", Horizon: 90 * 24 * time.Hour,
		Params: map[string]string{"role": "successor"}})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// checkpoint lets a backup begin at once: a requested checkpoint hastens the one that is spread over minutes.
func (s *site) checkpoint(t testing.TB) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	conn, ended := s.pg.Conn(t, "postgres"), make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			_, _ = conn.Exec(ctx, "CHECKPOINT")
			pace.Sleep(ctx, 50*time.Millisecond)
		}
	}()
	return func() { cancel(); <-ended }
}

func (s *site) create(t testing.TB, k *Keeper, c Config) error {
	t.Helper()
	defer s.checkpoint(t)()
	return k.Create(t.Context(), c, "hash", 7)
}

// waitForChecklist waits for a state of the successor's list.
func waitForChecklist(t *testing.T, k *Keeper, what string, met func([]Status) bool) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Logf("checklist: %+v", k.List())
		}
	}()
	pacetest.Eventually(t, "the checklist shows: "+what, func() bool { return met(k.List()) })
}

func ready(l []Status) bool { return len(l) > 0 && l[0].State == Ready }

func lacks(item, found string) func([]Status) bool {
	return func(l []Status) bool {
		for _, i := range l {
			if i.Item == item && !i.OK && strings.Contains(i.Found, found) {
				return true
			}
		}
		return false
	}
}

// nothingLeft fails when a successor's slot, process or files are still there.
func (s *site) nothingLeft(t *testing.T) {
	t.Helper()
	if got := s.pg.Query(t, "postgres", "SELECT slot_name FROM pg_replication_slots"); len(got) > 0 {
		t.Errorf("slots are left: %v", got)
	}
	if left, _ := os.ReadDir(s.o.Dir); len(left) > 0 {
		t.Errorf("files are left: %v", left)
	}
	pacetest.Eventually(t, "the primary has ended the backup", func() bool {
		return s.pg.Query(t, "postgres", "SELECT count(*) FROM pg_stat_progress_basebackup")[0][0] == "0"
	})
}

func TestSuccessorBecomesReadyAndOutlivesTheAgent(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	k, stop := s.open(t)
	c := s.plan(t, k)
	t.Logf("%+v", c)
	if err := s.create(t, k, c); err != nil {
		t.Fatal(err)
	}
	waitForChecklist(t, k, "readiness", ready)
	for _, i := range k.List() {
		t.Logf("%+v", i)
	}

	stop() // the agent restarts, the server runs on
	server := k.registry.successors["next"].control
	before := server.PID()
	if before == 0 {
		t.Fatal("the successor ended with the agent")
	}
	if k, _ = s.open(t); !k.Exists("next") {
		t.Fatal("the successor does not exist after a restart of the agent")
	}

	waitForChecklist(t, k, "readiness after a restart of the agent", ready)
	if server.PID() != before {
		t.Errorf("server PID = %d, want the unchanged %d", server.PID(), before)
	}
	if err := k.Drop(t.Context(), "next"); err != nil {
		t.Fatal(err)
	}
	if server.Running() {
		t.Error("the server still runs after Drop")
	}
	s.nothingLeft(t)
}
