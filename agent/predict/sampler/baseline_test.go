package sampler

import (
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
)

func TestBaselineIsAtLeastADayOldOnceTheAgentIs(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE EXTENSION pg_stat_statements; CREATE TABLE orders (id int)")
	s, _, clock, _ := start(t, pg.DSN("postgres", "postgres"))
	if at := s.Baseline().At; !at.IsZero() {
		t.Errorf("baseline before any reading is of %v, want none", at)
	}

	started := clock.now
	for range 30 {
		round(t, s, clock, 3*time.Hour)
		at, tables := s.Baseline().At, s.Baseline().Relations
		age, running := clock.now.Sub(at), clock.now.Sub(started)-3*time.Hour
		if age < min(running, 24*time.Hour) || age > 2*baselineInterval {
			t.Fatalf("after %v, the baseline is %v old, want one to two days, or the first reading", running, age)
		}
		if len(tables) != 1 || tables[0].Relation != "public.orders" {
			t.Fatalf("tables of the baseline = %+v, want public.orders", tables)
		}
	}
}
