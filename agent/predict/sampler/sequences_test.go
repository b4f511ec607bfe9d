package sampler

import (
	"fmt"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
)

// TestManySequences holds that all sequences are read where one transaction could not lock them all.
func TestManySequences(t *testing.T) {
	t.Parallel()
	const many = 1500
	pg := pgtest.Start(t, "max_locks_per_transaction=10", "max_connections=10")
	pg.Exec(t, "postgres", fmt.Sprintf(`DO $$ BEGIN FOR i IN 1..%d LOOP EXECUTE format('CREATE SEQUENCE s%%s START %%1$s', i);
		PERFORM nextval('s' || i); IF i %% 50 = 0 THEN COMMIT; END IF; END LOOP; END $$`, many))
	if _, err := pg.Conn(t, "postgres").Exec(t.Context(), "SELECT pg_sequence_last_value(oid) FROM pg_class WHERE relkind = 'S'"); err == nil {
		t.Fatal("the lock table has room for all sequences, so this test shows nothing")
	}
	s, store, clock, log := start(t, pg.DSN("postgres", "postgres"))
	round(t, s, clock, 10*time.Second)
	last := map[string]float64{}
	for _, sample := range store.samples {
		last[sample.Series.ID] = sample.Value
	}
	for i := 1; i <= many; i++ {
		if got := last[fmt.Sprintf("key.last:public.s%d", i)]; got != float64(i) {
			t.Fatalf("sequence %d is at %v; %s", i, got, log)
		}
	}
}
