package planonly_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/statement"
)

//suite:outages
func TestCliffsAreFoundAndHealthyTwinsAreQuiet(t *testing.T) {
	t.Parallel()
	schema, err := os.ReadFile("testdata/cliffs.sql")
	if err != nil {
		t.Fatal(err)
	}
	pg := pgtest.Start(t, "autovacuum=off", "max_parallel_workers_per_gather=0")
	pg.Exec(t, "postgres", string(schema))
	server, from := emptyCopy(t, pg, "postgres", "plan"), read(t, pg, "postgres", nil)

	const doublingDays = 347 // as in the past
	outlook := planonly.Outlook{From: from, Until: from.At.AddDate(0, 0, 9*doublingDays),
		Rows: func(at time.Time) map[string]float64 {
			return map[string]float64{"public.events": 1e5 * (1 + at.Sub(from.At).Hours()/24/doublingDays)}
		}}
	cases := []struct {
		text        string
		rows, share float64
		want        statement.CliffKind
	}{
		{"SELECT * FROM events WHERE account = $1", 20, 0.1, statement.GrowingWork},
		{"SELECT * FROM events ORDER BY created_at DESC LIMIT $1 OFFSET $2", 20, 0.1, ""},
		{"SELECT count(*) FROM events WHERE created_at > now() - interval $1", 1, 0.1, ""},
		{"SELECT count(*) FROM events WHERE created_at > timestamptz $1 - interval $2", 1, 0.1, ""},
		{"SELECT count(*) FROM events WHERE created_at > now() - $1 * interval $2", 1, 0.1, ""},
		{"SELECT $1 FROM events WHERE created_at BETWEEN $2 AND $3", 300, 0.1, ""},
		{"UPDATE events SET side = $1 WHERE id > $2", 100, 0.1, ""},
		{"SELECT * FROM accounts WHERE id NOT IN (SELECT account FROM events)", 1, 0, statement.PlanFlip},
		{"SELECT * FROM accounts a WHERE NOT EXISTS (SELECT FROM events WHERE account = a.id)", 1, 0, ""},
		{"SELECT * FROM events WHERE state = $1 ORDER BY id LIMIT $2", 20, 0, statement.GenericPlan},
		{"SELECT * FROM events WHERE side = $1 ORDER BY id LIMIT $2", 20, 0, ""},
		{"SELECT * FROM events WHERE id IN ($1, $2) AND rare IS NOT NULL", 1, 0, statement.UnstablePlan},
		{"SELECT * FROM events WHERE id IN ($1, $2) AND sparse IS NOT NULL", 1, 0, ""},
		{"SELECT * FROM events WHERE rare IS NOT NULL", 4, 0, ""},
	}
	for i, c := range cases {
		outlook.Statements = append(outlook.Statements,
			planonly.Statement{Text: c.text, QueryID: int64(i), Rate: 1, Rows: c.rows, Share: c.share})
	}

	cliffs, err := server.Cliffs(within(t), outlook)
	if err != nil {
		t.Fatal(err)
	}
	got, doubles := map[int64]statement.CliffKind{}, from.At.AddDate(0, 0, doublingDays)
	for _, c := range cliffs {
		got[c.QueryID] += c.Kind
		if c.Kind == statement.GrowingWork && (c.After.After(doubles) || c.By.Before(doubles)) {
			t.Errorf("the work doubles between %v and %v, want %v", c.After, c.By, doubles)
		}
	}
	for i, c := range cases {
		if got[int64(i)] != c.want {
			t.Errorf("%s: got %q, want %q", c.text, got[int64(i)], c.want)
		}
	}

	outlook.Statements = slices.DeleteFunc(outlook.Statements[1:], func(s planonly.Statement) bool { return s.Share == 0 })
	changes, err := server.Changes(within(t), outlook)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range changes {
		if c.Skipped != "" || c.CostThen > 1.4*c.CostNow {
			t.Errorf("got %+v, want a steady cost", c)
		}
	}
	confirmWorsePlans(t, pg)
}

// confirmWorsePlans makes the server with the rows choose the plans that were predicted.
func confirmWorsePlans(t *testing.T, pg *pgtest.Server) {
	conn := pg.Conn(t, "postgres").PgConn()
	for script, want := range map[string]string{
		"PREPARE s AS SELECT * FROM events WHERE state = $1 ORDER BY id LIMIT 20;" + strings.Repeat("EXECUTE s('done');", 5) +
			"EXPLAIN ANALYZE EXECUTE s('failed')": "Rows Removed by Filter: 99990",
		`SET default_statistics_target = 1;
		DO $$ BEGIN WHILE (SELECT null_frac < 1 FROM pg_stats WHERE attname = 'rare') LOOP ANALYZE events (rare); END LOOP; END $$;
		EXPLAIN SELECT * FROM events WHERE id IN (7, 8) AND rare IS NOT NULL`: "events_rare_idx",
	} {
		results, err := conn.Exec(within(t), script).ReadAll()
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%s", results[len(results)-1].Rows); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}
