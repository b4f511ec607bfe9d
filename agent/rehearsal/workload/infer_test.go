package workload

import (
	"os"
	"strings"
	"testing"
	"time"

	"foreshadow/sql/statement"
)

func newTestReplay(t *testing.T, o Options) *Replay {
	t.Helper()
	o.Duration = time.Second
	r, err := NewReplay(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func probeEach(t *testing.T, r *Replay, o Options) map[int]*Probe {
	t.Helper()
	probes, err := r.Probe(t.Context(), o, func(int) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	return probes
}

func TestPlanOnlyStatementIsNotCalledButStillRejected(t *testing.T) {
	t.Parallel()
	server, o := shop(t)
	server.Exec(t, "postgres", "CREATE TABLE exports AS SELECT 1 AS id")
	o.Statements = []Statement{{Text: "SELECT id FROM exports", Rate: 1}}
	replay := newTestReplay(t, o)

	o.PlanOnly = map[int]bool{0: true}
	if p := probeEach(t, replay, o)[0]; len(p.Calls) != 0 || p.Plan == "" || len(p.Columns) != 1 {
		t.Errorf("probe = %+v, want a plan and a column, but no call", p)
	}
	server.Exec(t, "postgres", "ALTER TABLE exports RENAME id TO number")
	if p := probeEach(t, replay, o)[0]; p.Rejected == nil {
		t.Errorf("probe after a rename = %+v, want a rejection", p)
	}
}

func TestStatementsRunAfterNormalizationHasRemovedTheirTypes(t *testing.T) {
	t.Parallel()
	texts, err := os.ReadFile("testdata/constants.sql")
	if err != nil {
		t.Fatal(err)
	}
	server, o := shop(t)
	server.Exec(t, "postgres", `ALTER TABLE customers ADD born date DEFAULT '2000-01-01';
		CREATE EXTENSION pg_stat_statements; CREATE ROLE app SUPERUSER`)
	server.Exec(t, "postgres", "SET ROLE app;"+string(texts)+"RESET ROLE")

	for _, row := range server.Query(t, "postgres",
		"SELECT query FROM pg_stat_statements WHERE userid = 'app'::regrole AND toplevel AND query !~ 'ROLE|FOR KEY SHARE'") {
		s, err := statement.Parse(row[0])
		if err != nil {
			t.Fatal(err)
		}
		o.Statements = append(o.Statements, Statement{Text: s.Text, Rate: 1})
	}
	if want := strings.Count(string(texts), ";\n"); len(o.Statements) != want {
		t.Fatalf("pg_stat_statements has %d statements, want %d", len(o.Statements), want)
	}

	r := newTestReplay(t, o)
	for _, s := range r.Skipped() {
		t.Errorf("%s was skipped: %v", s.Text, s.Rejected)
	}
	for _, p := range probeEach(t, r, o) {
		if result := p.Result(); result.Failed() == result.Calls {
			t.Errorf("%s has no successful call: %v", p.Text, result.Errors)
		}
	}
}
