package orchestrator_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/sqlerr"
)

func TestLowDiskSpaceStopsAllWritersUntilFreed(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(pgtest.Dir(t), "instances")
	var full atomic.Bool
	o := newOrchestrator(t, small(t), func(o *orchestrator.Options) {
		o.Dir, o.Disk = dir, func() (free, all int64, err error) {
			if full.Load() {
				return 9 << 30, 1 << 40, nil
			}
			return 11 << 30, 1 << 40, nil
		}
	})

	plan, err := o.Planner.Plan(within(t), plan.Request{Name: "original", Source: "shop"})
	if err == nil {
		err = o.Create(within(t), plan, "hash", 1)
	}
	if err != nil {
		t.Fatal(err)
	}
	running, cancel := context.WithCancel(within(t))
	ended := make(chan error, 1)
	go func() { ended <- o.Run(running) }()
	defer func() { cancel(); <-ended }()

	session := enter(t, o, "original", "postgres")
	query(t, session, "BEGIN READ WRITE; DELETE FROM children")
	full.Store(true)
	err = o.Servers.WithDiskGuard(within(t), func(ctx context.Context) error {
		_, err := o.Servers.Restore(ctx, "original", "sleep 60")
		return err
	})

	if sqlerr.Code(err) != sqlerr.DiskFull {
		t.Errorf("a full disk: %v, want SQLSTATE %q", err, sqlerr.DiskFull)
	}
	if left, err := os.ReadDir(filepath.Join(dir, "data")); err != nil || len(left) > 2 {
		t.Errorf("%d folders, want at most the instance and its baseline: %v", len(left), err)
	}
	pacetest.Eventually(t, "the session can no longer write", func() bool {
		_, err := session.Exec(within(t), "DELETE FROM parents").ReadAll()
		return err != nil
	})

	if _, err := o.Dial(within(t), "original", "postgres", nil); err == nil ||
		!strings.Contains(sqlerr.From(err).Detail, "disk space") {
		t.Errorf("Dial with a full disk = %v, want an error about disk space", err)
	}
	if err := alter(within(t), o, "original", map[string]string{"ttl": "1 day"}); err != nil {
		t.Errorf("changing ttl with a full disk: %v, want success", err)
	}
	full.Store(false)
	query(t, enter(t, o, "original", "postgres"), "DELETE FROM children")
}
