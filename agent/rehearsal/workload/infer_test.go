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
