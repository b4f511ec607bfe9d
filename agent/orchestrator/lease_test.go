package orchestrator_test

import (
	"os"
	"path/filepath"
	"testing"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/pgtest"
)

//suite:core
func TestCopyIsIndependentAndSurvivesACrash(t *testing.T) {
	t.Parallel()
	p := small(t)
	dir := filepath.Join(pgtest.Dir(t), "instances")
	o := newOrchestrator(t, p, func(o *orchestrator.Options) { o.Dir = dir })
	plan, err := o.Planner.Plan(within(t), plan.Request{Name: "original", Source: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	if err := o.Create(within(t), plan, "hash", 1); err != nil {
		t.Fatal(err)
	}

	c, err := o.Servers.Copy(within(t), "original")
	if err != nil {
		t.Fatal(err)
	}

	count := func(want int) {
		t.Helper()
		conn, err := c.Connect(within(t), c.Name)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close(t.Context())
		var n int
		if err := conn.QueryRow(within(t), "SELECT count(*) FROM public.parents").Scan(&n); err != nil || n != want {
			t.Errorf("%d rows, want %d: %v", n, want, err)
		}
		if _, err := conn.Exec(within(t), "DELETE FROM public.parents WHERE id NOT IN (SELECT parent FROM public.children) OR id = 0; INSERT INTO public.parents VALUES (1000, 'new')"); err != nil && want == 100 {
			t.Error(err)
		}
	}

	count(100)
	if err := c.Kill(within(t)); err != nil {
		t.Fatal(err)
	}
	if err := c.Start(within(t)); err != nil {
		t.Fatal(err)
	}

	count(101)
	c.Release()
	original, err := o.Servers.Use(within(t), "original")
	if err != nil {
		t.Fatal(err)
	}
	defer original.Release()
	c.Server = original.Server
	count(100)
	o.Servers.Spares.Close()
	if left, err := os.ReadDir(filepath.Join(dir, "data")); err != nil || len(left) != 2 {
		t.Errorf("%d folders, want the instance and its baseline: %v", len(left), err)
	}
}
