package orchestrator_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/restore"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/forecast"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

const plansSQL = `
CREATE TABLE customers (id bigint PRIMARY KEY, email text UNIQUE); INSERT INTO customers SELECT i, 'c' || i FROM generate_series(1, 1000) i;
CREATE TABLE orders (id bigint PRIMARY KEY, customer bigint REFERENCES customers, note text);
INSERT INTO orders SELECT i, 1 + i % 1000, 'note ' || i FROM generate_series(1, 2000) i; CREATE INDEX by_customer ON orders (customer);
CREATE TABLE events (id bigint, at date, PRIMARY KEY (id, at)) PARTITION BY RANGE (at);
CREATE TABLE events_1 PARTITION OF events FOR VALUES FROM ('2026-01-01') TO ('2027-01-01');
INSERT INTO events SELECT i, date '2026-02-01' + i % 90 FROM generate_series(1, 1000) i;
CREATE ROLE clerk LOGIN; GRANT ALL ON orders, customers, events TO clerk; ANALYZE`

func TestPlanInstanceShowsFuturePlansAndTheirChanges(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, plansSQL)
	p.growth = map[string]float64{"public.customers": 1e6, "public.orders": 2e8, "public.events_1": 4e6}
	p.partitions = []forecast.Reference{{Child: "public.events_1", Parent: "public.events"}}
	for text, id := range map[string]string{"SELECT * FROM orders WHERE customer = $1": "1", "SELECT count(*) FROM orders": "2",
		"COMMIT": "3", "TABLE missing": "4", "all others": "other"} {
		p.load = append(p.load, forecast.QueryLoad{Fingerprint: id, Query: text, CallsPerSec: forecast.Quantiles{P50: 5},
			MsPerSec: forecast.Quantiles{P50: 2}})
	}

	p.own = restore.Database{StoredSettings: []restore.Settings{{Values: []string{"app.tenant=x", "statement_timeout=0"}}}}
	o := newOrchestrator(t, p, nil)
	c := build(t, o, "plans", map[string]string{"fidelity": "plan", "volume": `"orders" = +50%, events=x2,public.customers=3000000`, "load": "+30%"})
	if c.Load != 1.3 || c.StorageCapacity.Estimate > 100<<20 {
		t.Errorf("planned %+v, want a load of 1.3 and at most 100 MB", c)
	}

	conn := enter(t, o, "plans", "clerk")
	pacetest.Eventually(t, "the final settings apply", func() bool { // without a restart
		return query(t, conn, "SELECT current_setting('fsync') || current_setting('autovacuum') || current_setting('transaction_read_only')")[0] == "onoffon"
	})
	if got := query(t, conn, "SELECT current_setting('app.tenant') || current_setting('statement_timeout')"); got[0] != "x30s" {
		t.Errorf("app.tenant and statement_timeout = %v, want x30s", got)
	}
	for sql, rows := range map[string]string{"SELECT * FROM orders": "rows=300000000 ", "SELECT * FROM events": "rows=8000000 ", "SELECT * FROM customers": "rows=3000000 "} {
		if got := query(t, conn, "EXPLAIN "+sql); !strings.Contains(got[0], rows) {
			t.Errorf("%s: %v, want %s", sql, got, rows)
		}
	}

	changes, err := o.QueryPlans.PlanChanges(within(t), "shop", "plans")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range changes {
		t.Logf("%+v", c)
	}

	if got := planonly.Coverage(changes); got != "planned 2 of 3 statements, which take 40 % of the primary's time; 1 could not be planned" {
		t.Errorf("Coverage = %q, want 2 of 3 statements and 40 %% of the time", got)
	}
	if len(changes) != 4 || changes[1].What == "" || changes[0].Statement != "SELECT count(*) FROM orders" || changes[0].CostThen < 1000*changes[0].CostNow {
		t.Errorf("changes: %+v, want 4, led by the count with 1000 times its cost", changes)
	}
}

// The planner applies === to the most common values, so its error quotes one of them.
const hiddenValuesSQL = `
CREATE TABLE people AS SELECT i AS id, 'secret' || i * (i % 2) AS email, 'secret' || i % 3 AS token
	FROM generate_series(1, 100) i;
CREATE TABLE notes8 (hidden text); CREATE TABLE notes14 (hidden text); -- named by the rules of primary.masked
CREATE INDEX ON people (email); CREATE INDEX ON people (token); CREATE INDEX ON people (lower(token));
CREATE FUNCTION reject(text, name) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RETURN $1::regclass > 0; END $$;
CREATE OPERATOR === (FUNCTION = reject, LEFTARG = text, RIGHTARG = name, RESTRICT = eqsel); ANALYZE`

func TestPlanChangesShowNoMaskedOrExcludedValues(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, hiddenValuesSQL)
	p.growth = map[string]float64{"public.people": 1e6}
	for _, column := range []string{"email", "token", "lower(token)"} {
		for _, condition := range []string{" = $1", " === current_user"} {
			query := "SELECT * FROM people WHERE " + column + condition
			p.load = append(p.load, forecast.QueryLoad{Fingerprint: fmt.Sprint(len(p.load)), Query: query})
		}
	}

	conn := p.Conn(t, p.db)
	token := history.Exclusion{Schema: "public", Table: "people", Column: "token", Number: 3}
	if err := conn.QueryRow(within(t), "SELECT 'people'::regclass::oid").Scan(&token.OID); err != nil {
		t.Fatal(err)
	}
	source := p.source()
	source.Excluded = history.Exclusions{token}
	source.Statistics = func(ctx context.Context) (planonly.Statistics, error) {
		statistics, err := planonly.Read(ctx, conn, token)
		statistics.At = now
		return statistics, err
	}
	o := newOrchestrator(t, p, func(o *orchestrator.Options) {
		o.Source = func(string) (plan.Source, error) { return source, nil }
		o.Masking = p.masked
	})
	build(t, o, "plans", map[string]string{"fidelity": "plan"})

	changes, err := o.QueryPlans.PlanChanges(within(t), "shop", "plans")
	if err != nil || len(changes) != len(p.load) {
		t.Fatalf("PlanChanges = %+v, %v; want %d statements", changes, err, len(p.load))
	}
	for _, c := range changes {
		if strings.Contains(fmt.Sprint(c), "secret") {
			t.Errorf("%+v contains a value of the primary", c)
		}
		if strings.HasSuffix(c.Statement, "$1") && c.FlipsAt.IsZero() {
			t.Errorf("%+v has no date, want a plan change", c)
		}
		wantSkipped := strings.Contains(c.Statement, "email ===") // an excluded column has no values to fail on
		if skipped := c.Skipped == "a function failed with SQLSTATE 42P01"; skipped != wantSkipped {
			t.Errorf("%s: skipped = %v (%s), want %v", c.Statement, skipped, c.Skipped, wantSkipped)
		}
	}
}

func TestVolumeParameterChangesOnlyTheNamedTables(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, "CREATE TABLE a (id int)")
	p.growth = map[string]float64{"public.a": 1000, "s.a": 1000, "s.b": 1000, "u.b": 500, "public.My, Table": 10}
	o := newOrchestrator(t, p, nil)
	propose := func(params map[string]string, horizon bool) (plan.InstanceConfig, error) {
		r := plan.Request{Name: "x", Source: "shop", Params: params}
		if horizon {
			r.Horizon = 90 * day
		}
		return o.Planner.Plan(within(t), r)
	}

	c, err := propose(map[string]string{"volume": `A=x3, s.b = -25%, "My, Table"=7`}, true)
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string]int64{}
	for _, g := range c.DataSeed.Growth {
		rows[g.Relation] = g.Rows
	}

	if rows["public.a"] != 3000 || rows["s.a"] != 1000 || rows["s.b"] != 750 || rows["u.b"] != 500 || rows["public.My, Table"] != 7 {
		t.Errorf("rows: %v, want public.a tripled, s.b at 750, \"My, Table\" at 7, and no other change", rows)
	}
	for _, volume := range []string{"none=x2", "a", "a=", "a=2x", "a=x-3", "a=-200%", "a=x2, public.a=x3", "b=x2", "a=9999999999999999", "a=x2 b=x3", "a=x2;", "=x2"} {
		_, err := propose(map[string]string{"volume": volume}, true)
		if e := sqlerr.From(err); err == nil || e.Code != "22023" || e.Hint == "" || !strings.Contains(e.Message, volume) {
			t.Errorf("%s: %v, want SQLSTATE 22023 with the value and a hint", volume, err)
		} else {
			t.Log(e.Message, "/", e.Hint)
		}
	}

	if _, err := propose(map[string]string{"volume": "a=x2"}, false); sqlerr.Code(err) != "22023" {
		t.Errorf("without a horizon: %v, want SQLSTATE 22023", err)
	}
	c, err = propose(nil, true)
	text, _ := json.Marshal(c)
	if err != nil || strings.Contains(string(text), "volume\"") || strings.Contains(string(text), `"share"`) || strings.Contains(string(text), `"load"`) {
		t.Errorf("a plan has new fields: %s, %v", text, err)
	}
}
