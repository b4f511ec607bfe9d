package sampler

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/forecast"
)

func TestStandbyIsReadUntilItIsPromoted(t *testing.T) {
	t.Parallel()
	primary := pgtest.StartDetached(t, 5432)
	primary.QueryOnly(t).Exec(t, "postgres", "CREATE EXTENSION pg_stat_statements; CREATE TABLE orders AS SELECT 1 AS id")
	server := primary.Follow(t, 5433, "s")
	standby, err := NewStandby("db2", Options{DSN: server.DSN("postgres")})
	if err != nil {
		t.Fatal(err)
	}
	defer standby.Close()

	server.Value(t, "postgres", "SELECT id::text FROM orders")
	first := standby.Read(t.Context())
	if first.Problem != "" || len(first.Now.Relations) != 1 || first.Earlier.At.IsZero() || !hasStatement(first, "FROM orders") {
		t.Fatalf("state = %+v, want the counters, a baseline and the query", first)
	}

	if err := errors.Join(server.Stop(t.Context()), server.Start(t.Context())); err != nil {
		t.Fatal(err)
	}
	restarted := standby.Read(t.Context())
	if restarted.Problem != "" || !restarted.Earlier.At.After(first.Earlier.At) || !hasStatement(restarted, "FROM orders") {
		t.Errorf("state after a restart = %+v, want the query and a new baseline", restarted)
	}

	server.Value(t, "postgres", "SELECT pg_promote()::text")
	if promoted := standby.Read(t.Context()); !promoted.IsPrimary || promoted.Now.Usage != nil {
		t.Errorf("state after a promotion = %+v, want a primary without statements", promoted)
	}
}

func hasStatement(state StandbyState, text string) bool {
	return slices.ContainsFunc(state.Now.Usage, func(u forecast.RoleUsage) bool { return strings.Contains(u.Text, text) })
}

func TestStandbyWithoutStatementsHasAProblemButKeepsItsCounters(t *testing.T) {
	t.Parallel()
	primary := pgtest.StartDetached(t, 5432)
	primary.QueryOnly(t).Exec(t, "postgres", "CREATE EXTENSION pg_stat_statements; CREATE TABLE orders (id int)")
	server := primary.Follow(t, 5433, "s", "shared_preload_libraries=")
	standby, err := NewStandby("db2", Options{DSN: server.DSN("postgres")})
	if err != nil {
		t.Fatal(err)
	}
	defer standby.Close()

	if got := standby.Read(t.Context()); !strings.HasPrefix(got.Problem, "pg_stat_statements: ") || len(got.Now.Relations) != 1 {
		t.Errorf("state = %+v, want counters, and a problem with pg_stat_statements", got)
	}
}
