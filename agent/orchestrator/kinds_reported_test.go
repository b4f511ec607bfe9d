package orchestrator_test

import (
	"os"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/plan"
)

// reported are statements that must answer t in an instance of testdata/reported.sql, whole or a sample.
var reported = map[string]string{
	"a thread has its root":           "SELECT bool_and(coalesce(p.root_id, p.id) = t.root_id) FROM thread t JOIN thread p ON p.id = t.parent_id",
	"references to other keys":        "SELECT count(*) > 0 FROM by_code JOIN legacy USING (region, code)",
	"two cycles that share a table":   "SELECT count(*) > 0 FROM ca JOIN cb ON cb.id = ca.b JOIN cc ON cc.id = cb.c",
	"generated columns":               "SELECT bool_and(modified = greatest(created_at, updated_at)) FROM made",
	"identity columns go on":          "SELECT nextval('made_id_seq') > (SELECT max(id) FROM made)",
	"enums in arrays, newlines":       `SELECT bool_and(moods = ARRAY['so, so', 'b"ad', NULL]::mood[] AND attributes::text = extensions.hstore('k', E'a\nb\t\\N')::text AND starts_with(note, E'a\r\n\\.\n')) FROM odd`,
	"views between materialized ones": "SELECT n - 2 = (SELECT count(*) FROM odd) FROM m2",
	"empty tokens stay empty":         "SELECT avg((token = '')::int) BETWEEN 0.8 AND 0.97 FROM accounts",
	"sales have goods of the tenant":  "SELECT count(*) = (SELECT count(*) FROM sales) FROM sales JOIN goods ON goods.tenant = sales.tenant AND goods.id = good",
	"names with capitals and dots":    `SELECT count(*) > 0 FROM "More" JOIN "My.Users" USING ("Id")`,
	"references to two tables":        `SELECT bool_and(m."Id" IS NOT NULL) FROM both_of b LEFT JOIN "More" m ON m."Id" = b.id`,
}

func TestUnusualSchemasCanBeGrownAndSampled(t *testing.T) {
	t.Parallel()
	sql, err := os.ReadFile("testdata/reported.sql")
	if err != nil {
		t.Fatal(err)
	}
	p := newPrimary(t, string(sql))
	for _, r := range p.Query(t, p.db, "SELECT 'public.' || relname FROM pg_class WHERE relkind = 'r' AND reltuples = 2000") {
		p.growth[r[0]] = 3000
	}

	constraints := "SELECT count(*) FROM pg_constraint WHERE connamespace = 'public'::regnamespace AND convalidated"
	o := newOrchestrator(t, p, nil)
	for _, fidelity := range []string{"full", "sample"} {
		c, err := o.Planner.Plan(within(t), plan.Request{Name: "reported_" + fidelity, Source: "shop", Horizon: 90 * day})
		if err != nil {
			t.Fatal(err)
		}
		c.DataSeed.Fidelity = fidelity
		if err := o.Create(within(t), c, fidelity, 1); err != nil {
			t.Fatal(err)
		}
		conn := enter(t, o, c.Name, "postgres")
		if got, want := query(t, conn, constraints)[0], p.Query(t, p.db, constraints)[0][0]; got != want {
			t.Errorf("%s: %s valid constraints instead of %s", fidelity, got, want)
		}
		for what, sql := range reported {
			if got := query(t, conn, sql); got[0] != "t" {
				t.Errorf("%s, %s: %v; want t", fidelity, what, got)
			}
		}
	}

	for _, r := range o.Registry.Reports() {
		if r.CheckName == "note" || r.CheckName == "rows" && !strings.HasPrefix(r.Result, "exact") {
			t.Errorf("%s %s: %s, want exact rows and no note", r.Name, r.Relation, r.Result)
		}
	}
}
