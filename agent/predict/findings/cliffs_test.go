package findings

import (
	"slices"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/statement"
)

//suite:outages
func TestCliffFindingsArePrivateAndEndWithTheirFix(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE TABLE "A b" ("C" int)`)
	db, err := Connect(t.Context(), pg.DSN("postgres", "postgres"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	in := Input{At: time.Now(), Plans: Plans{Instance: "next"}}
	for _, kind := range []statement.CliffKind{
		statement.GrowingWork, statement.PlanFlip, statement.UnstablePlan, statement.GenericPlan,
	} {
		in.Plans.Cliffs = append(in.Plans.Cliffs, statement.Cliff{Kind: kind, QueryID: 7, Schema: "public", Table: "A b",
			Column: "C", Chance: 0.3, After: in.At.Add(day), By: in.At.Add(3 * day)})
	}
	find := func(want int) []Finding {
		list := Find(t.Context(), db, in)
		found := slices.DeleteFunc(list.Findings, func(f Finding) bool { return f.Object != "public.A b:7" })
		if len(found) != want {
			t.Fatalf("got %+v and failures %q, want %d findings", found, list.Failed, want)
		}
		return found
	}

	for _, f := range find(4) {
		if !f.Private || f.Severity != Warning || !f.Median.Equal(in.At.Add(2*day)) {
			t.Errorf("got %+v, want a private warning for the day after tomorrow", f)
		}
		pg.Exec(t, "postgres", f.Fix)
	}
	pg.Exec(t, "postgres", "ALTER ROLE postgres SET plan_cache_mode = force_custom_plan")
	find(2)
}
