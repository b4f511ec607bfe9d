//go:build long

package inputs

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/orchestrator/registry"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
)

// updateLog permits all updates, and receives the method of each committed one.
type updateLog chan string

func (updateLog) CheckUpdate(string) error { return nil }

func (l updateLog) RecordUpdate(_ context.Context, action, _, method string) error {
	if action == state.CommitUpdate {
		l <- method
	}
	return nil
}

func (d *deployed) gate(t *testing.T) *registry.Entry {
	entry, err := d.instances.Registry.LookupReady("gate")
	requireNoError(t, err)
	return entry
}

func (d *deployed) outdated(t *testing.T) difference.Record {
	all, err := d.instances.Servers.Differences(t.Context(), d.gate(t).Record(), true)
	requireNoError(t, err)
	return all.Of(difference.OutdatedSchema, difference.NotGrown)
}

// follow lets the instance follow until it is current, and returns the methods of its updates.
func (d *deployed) follow(t *testing.T) (methods []string) {
	log := make(updateLog, 100)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	var running sync.WaitGroup
	running.Go(func() { _ = d.instances.Follow(ctx, log) })
	for pace.Sleep(ctx, time.Second) {
		if got, _ := d.instances.UpdateState(ctx, d.gate(t)); got == "current" {
			break
		}
	}
	cancel()
	running.Wait()

	for len(log) > 0 {
		methods = append(methods, <-log)
	}
	return methods
}

func TestInstanceFollowsBackfillsAndGrowth(t *testing.T) {
	t.Parallel()
	d := newDeployed(t, `CREATE TABLE jobs (id int PRIMARY KEY); CREATE TABLE schema_migrations (version int PRIMARY KEY);
		CREATE TABLE plans (id int PRIMARY KEY); CREATE TABLE users (id int PRIMARY KEY, email text);
		INSERT INTO users SELECT generate_series(1, 100), 'a@example.com'`)
	c, err := d.instances.Planner.Plan(t.Context(),
		plan.Request{Name: "gate", Source: "shop", Params: map[string]string{"follow": "on"}})
	requireNoError(t, err)
	requireNoError(t, d.instances.Create(t.Context(), c, "gate", 1))

	for _, step := range []struct{ sql, table, want, method string }{
		{"ALTER TABLE users ADD age int; INSERT INTO plans VALUES (1); INSERT INTO schema_migrations VALUES (1)",
			"plans", "lists other migrations", "in place"},
		{"INSERT INTO jobs VALUES (1)", "jobs", "has grown to 1", "in place"},
		{"UPDATE users SET age = 1 WHERE id < 30", "users", "age was partly filled", "rebuild"},
		{"UPDATE users SET age = 1", "users", "age was filled", "rebuild"},
	} {
		d.primary.Exec(t, "shop", step.sql)
		if got := d.outdated(t).NamedIn(difference.NamesIn(step.table)).String(); !strings.Contains(got, step.want) {
			t.Errorf("%s: differences = %q, want %q", step.sql, got, step.want)
		}
		if got := d.follow(t); !slices.Equal(got, []string{step.method}) {
			t.Fatalf("%s: updates = %q (%s), want one: %s", step.sql, got, d.gate(t).UpdateStatus(), step.method)
		}
		if got := d.outdated(t); got != nil {
			t.Errorf("%s: differences after the update = %s, want none", step.sql, got)
		}
	}
}
