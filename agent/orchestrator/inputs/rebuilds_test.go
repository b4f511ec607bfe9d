//go:build long

package inputs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/builder"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/plan"
)

func TestRebuildReusesInspectionsUnlessInDoubt(t *testing.T) {
	t.Parallel()
	d := newDeployed(t, `CREATE TABLE users (id int PRIMARY KEY, email text, city text);
		INSERT INTO users SELECT i, i || '@example.org', 'city ' || i % 7 FROM generate_series(1, 300) i`)
	source, err := d.builder.Sources("shop")
	requireNoError(t, err)

	for i, step := range []struct {
		name, change string
		isReused     bool
	}{
		{"first build", "", false},
		{"few changes", "UPDATE users SET city = 'Rome' WHERE id <= 10", true},
		{"changes that add up", "UPDATE users SET city = 'Oslo' WHERE id <= 10", false},
		{"schema change", "CREATE INDEX ON users (id)", false},
	} {
		d.primary.Exec(t, "shop", step.change)
		source.Store.(builder.ChangeLog).WaitCurrent(t.Context())
		c, err := d.instances.Planner.Plan(t.Context(), plan.Request{Name: fmt.Sprint("plan_", i), Source: "shop"})
		requireNoError(t, err)
		c.Name = "weekly"
		c.Replace = true
		c.Horizon = c.PlannedAt.AddDate(0, 0, 7)
		c.DataSeed.Growth = []plan.TableGrowth{{Relation: "public.users", RowsNow: 300, Rows: 330}}
		requireNoError(t, d.instances.Create(t.Context(), c, step.name, 1))

		entry, err := d.instances.Registry.LookupReady(c.Name)
		requireNoError(t, err)
		isReused := slices.ContainsFunc(entry.Record().Report, func(r fidelity.Row) bool {
			return strings.HasPrefix(r.Result, "inspections reused")
		})
		if isReused != step.isReused {
			t.Errorf("%s: inspections reused = %t, want %t", step.name, isReused, step.isReused)
		}
	}
}
