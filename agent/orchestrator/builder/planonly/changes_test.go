package planonly_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/postgres/pgtest"
)

func TestChangesFindTheDayOnWhichAPlanFlips(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "autovacuum=off")
	load(t, pg, "now", "shop", 50, 50, 90)
	pg.Exec(t, "now", `CREATE FUNCTION bad() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
		PERFORM set_config('role', 'none', false); RETURN 1; END $$`)
	s := emptyCopy(t, pg, "now", "plan")
	from := read(t, pg, "now", nil)
	from.At = start.AddDate(0, 0, 90)
	o := planonly.Outlook{From: from, Until: from.At.AddDate(0, 0, 90),
		Rows: func(at time.Time) map[string]float64 {
			days := at.Sub(from.At).Hours() / 24
			return map[string]float64{"public.customers": 50 + 1000*days, "public.orders": 250 + 5000*days}
		},
		Statements: []planonly.Statement{
			{Text: "SELECT * FROM customers WHERE email = $1", Rate: 100},
			{Text: "SELECT * FROM orders o JOIN customers c ON c.id = o.customer_id WHERE o.created_at > $1", Rate: 1},
			{Text: "SELECT count(*) FROM orders", Rate: 2},
			{Text: "SELECT * FROM products WHERE id = $1", Rate: 1000},
			{Text: "UPDATE orders SET status = $1 WHERE id = $2", Rate: 10},
			{Text: "SELECT * FROM gone WHERE id = $1", Rate: 10},
			{Text: "SELECT * FROM orders WHERE created_at > now() - interval $1", Rate: 10},
			{Text: "VACUUM orders", Rate: 10},
			{Text: "SELECT * FROM customers WHERE id = bad()", Rate: 10},
		}}

	begin := time.Now()
	changes, err := s.Changes(within(t), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("took %v", time.Since(begin))
	for i, c := range changes {
		t.Logf("%-60s %s %.0f -> %.0f %s %s", c.Statement, c.FlipsAt.Format(time.DateOnly), c.CostNow,
			c.CostThen, c.What, c.Skipped)
		if strings.Contains(c.Statement, "bad()") && !strings.Contains(c.Skipped, `cannot set parameter "role"`) {
			t.Errorf("a function of the schema could become superuser: %s", c.Skipped)
		}
		if i > 0 && changes[i-1].Skipped != "" && c.Skipped == "" {
			t.Errorf("a statement without a plan precedes %s, want it last", c.Statement)
		}
		if (c.FlipsAt.IsZero()) != (c.PlanNow == c.PlanThen) {
			t.Errorf("%s: plans\n%s\n%s\nflip at %v, want a date exactly if they differ",
				c.Statement, c.PlanNow, c.PlanThen, c.FlipsAt)
		}
		if c.FlipsAt.IsZero() {
			continue
		}

		for days, changed := range map[int]bool{-1: false, 0: true} {
			o := o
			o.Until = c.FlipsAt.AddDate(0, 0, days)
			o.Statements = []planonly.Statement{{Text: c.Statement}}
			at, err := s.Changes(within(t), o)
			if err != nil {
				t.Fatal(err)
			}
			if got := at[0].PlanNow != at[0].PlanThen; got != changed {
				t.Errorf("%s: changed is %v %d days after the change, want %v", c.Statement, got, days, changed)
			}
		}
	}

	if got := pg.Query(t, "plan", "EXPLAIN SELECT * FROM orders")[0][0]; !strings.Contains(got, "Seq Scan on orders") ||
		pg.Query(t, "plan", "SELECT pg_relation_size('orders')")[0][0] != "0" {
		t.Errorf("the server was changed: %s", got)
	}
}

// The typical call finds a few rows through an index. The table is large from day 10 to 19, and again from day 60.
func TestChangesTryBusyKeysAndStatesWithoutShowingThem(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "autovacuum=off")
	pg.Exec(t, "postgres", `CREATE TABLE jobs AS SELECT i AS id, 'secret' || i * (i % 2) AS owner,
		'secret' || CASE WHEN i <= 4 THEN 1 WHEN i <= 8 THEN 2 ELSE 3 END AS state FROM generate_series(1, 10000) i;
		CREATE INDEX ON jobs (owner); CREATE INDEX ON jobs (state); ANALYZE jobs`)
	s := emptyCopy(t, pg, "postgres", "plan")
	from := read(t, pg, "postgres", nil)
	o := planonly.Outlook{From: from,
		Rows: func(at time.Time) map[string]float64 {
			if days := at.Sub(from.At).Hours() / 24; days >= 10 && days < 20 || days >= 60 {
				return map[string]float64{"public.jobs": 1e6}
			}
			return nil
		},
		Statements: []planonly.Statement{
			{Text: "SELECT sum(id) FROM jobs WHERE owner = $1"}, {Text: "SELECT sum(id) FROM jobs WHERE state = $1"},
		}}

	for days, temporary := range map[int]bool{12: false, 40: true, 90: false} {
		o.Until = from.At.AddDate(0, 0, days)
		if err := s.Apply(within(t), from.Project(planonly.Projection{At: o.Until, Rows: o.Rows(o.Until)})); err != nil {
			t.Fatal(err)
		}
		changes, err := s.Changes(within(t), o)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range changes {
			want := from.At.AddDate(0, 0, 10)
			if strings.Contains(c.Statement, "state") {
				if date := want.UTC().Format(time.DateOnly); !strings.Contains(c.What, date+" (for the most common value") {
					t.Errorf("%d days: %q, want the date %s for another state", days, c.What, date)
				}
			} else if !c.FlipsAt.Equal(want) {
				t.Errorf("%d days, %s: flips at %v, want %v at every horizon", days, c.Statement, c.FlipsAt, want)
			}
			if !strings.Contains(c.What, "for the most common value") || strings.Contains(c.What, "temporarily") != temporary {
				t.Errorf("%d days: %q, want a change for the most common value, temporary: %v", days, c.What, temporary)
			}
			if strings.Contains(fmt.Sprint(c), "secret") {
				t.Errorf("%+v contains a parameter value", c)
			}
		}
	}
}

// Only the most common state gets a parallel plan when the table grows.
func TestChangesInferValuesFromBufferAccesses(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "autovacuum=off")
	pg.Exec(t, "postgres", `CREATE TABLE jobs AS SELECT i AS id, CASE WHEN i <= 8 THEN i % 2 ELSE 2 END AS state
		FROM generate_series(1, 10000) i; CREATE INDEX ON jobs (state); ANALYZE jobs`)
	s := emptyCopy(t, pg, "postgres", "plan")
	from := read(t, pg, "postgres", nil)
	o := planonly.Outlook{From: from, Until: from.At.AddDate(0, 0, 2),
		Rows: func(time.Time) map[string]float64 { return map[string]float64{"public.jobs": 1e6} }}

	wholeTable := float64(from.Tables[0].Size.Pages)
	for blocks, wantDate := range map[float64]bool{3: false, wholeTable: true} {
		o.Statements = []planonly.Statement{{Text: "SELECT sum(id) FROM jobs WHERE state = $1", Rows: 1, Blocks: blocks}}
		changes, err := s.Changes(within(t), o)
		if err != nil {
			t.Fatal(err)
		}
		if hasDate := !changes[0].FlipsAt.IsZero(); hasDate != wantDate {
			t.Errorf("with %v blocks per call, the change is %+v; want a date: %v", blocks, changes[0], wantDate)
		}
	}
}

// The planner calls the function for its estimate. Once the table has grown, the call fails for the busiest key.
func TestChangesKeepAStatementIfOneVariantFails(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "autovacuum=off")
	pg.Exec(t, "postgres", `CREATE TABLE jobs AS SELECT i AS id, i * (i % 2) AS owner FROM generate_series(1, 100) i;
		CREATE FUNCTION accepts(value int) RETURNS bool STABLE LANGUAGE plpgsql AS $$ BEGIN
			IF value = 0 AND pg_relation_size('jobs') > 1e6 THEN RAISE 'rejected'; END IF; RETURN true; END $$;
		CREATE INDEX ON jobs (owner); ANALYZE jobs`)
	s := emptyCopy(t, pg, "postgres", "plan")
	from := read(t, pg, "postgres", nil)

	changes, err := s.Changes(within(t), planonly.Outlook{From: from, Until: from.At.AddDate(0, 0, 2),
		Rows: func(time.Time) map[string]float64 { return map[string]float64{"public.jobs": 1e5} },
		Statements: []planonly.Statement{
			{Text: "SELECT * FROM jobs WHERE owner = $1 AND id > accepts($1)::int", Rows: 1},
			{Text: "SELECT * FROM jobs WHERE id > accepts(0)::int"},
		}})
	if err != nil {
		t.Fatal(err)
	}
	if want := from.At.AddDate(0, 0, 1); changes[0].Skipped != "" || !changes[0].FlipsAt.Equal(want) {
		t.Errorf("with one failing variant, the change is %+v; want one at %v", changes[0], want)
	}
	if changes[1].Skipped == "" {
		t.Errorf("without a working variant, the change is %+v; want the statement to be skipped", changes[1])
	}
}

func TestShiftedClockCostsAsMuchAsOnThePrimary(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "autovacuum=off")
	pg.Exec(t, "postgres", "CREATE TABLE log AS SELECT now() AS at FROM generate_series(1, 1000); ANALYZE log")
	s := emptyCopy(t, pg, "postgres", "plan")
	from := read(t, pg, "postgres", nil)

	const query = "SELECT * FROM log WHERE at < now()"
	changes, err := s.Changes(within(t), planonly.Outlook{From: from, Until: from.At.AddDate(0, 0, 1),
		Rows: func(time.Time) map[string]float64 { return nil }, Statements: []planonly.Statement{{Text: query}}})
	if want := explain(t, pg, "postgres", query).Cost; err != nil || changes[0].CostThen != want {
		t.Errorf("Changes = %+v, %v; want the cost %v", changes, err, want)
	}
}

// Each date is planned with its own now(), whatever the server's clock shows.
func TestChangesShiftClock(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "autovacuum=off")
	pg.Exec(t, "postgres", `CREATE TABLE log (at date) PARTITION BY RANGE (at);
		CREATE TABLE old PARTITION OF log FOR VALUES FROM (MINVALUE) TO ('2001-02-01');
		CREATE TABLE new PARTITION OF log FOR VALUES FROM ('2001-02-01') TO (MAXVALUE)`)
	s := emptyCopy(t, pg, "postgres", "plan")
	from := read(t, pg, "postgres", nil)
	bound := time.Date(2001, 2, 1, 0, 0, 0, 0, time.UTC)
	if old := from.Tables[2]; old.TimeKey != "at" || old.Until != float64(bound.Unix()) || from.Tables[1].Until != 0 {
		t.Errorf("bounds: %+v, want only the old partition to end, at %v", from.Tables, bound)
	}
	from.At = bound.AddDate(0, 0, -3)
	changes, err := s.Changes(within(t), planonly.Outlook{From: from, Until: bound.AddDate(0, 0, 3),
		Rows:       func(time.Time) map[string]float64 { return nil },
		Statements: []planonly.Statement{{Text: "SELECT * FROM log WHERE at > current_date"}}})
	if err != nil || !strings.Contains(changes[0].PlanNow, "on old") || strings.Contains(changes[0].PlanThen, "on old") {
		t.Errorf("Changes = %+v, %v; want the old partition in today's plan only", changes, err)
	}
}
