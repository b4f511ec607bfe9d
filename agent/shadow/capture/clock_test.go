package capture

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/history"
)

// The agent's clock shows the year 2000 here.
func TestTimesComeFromClockOfPrimary(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE TABLE t (id int PRIMARY KEY)")
	dsn, began := pg.DSN("postgres", "postgres"), time.Now()
	synctest.Test(t, func(t *testing.T) {
		s := source(t, dsn)
		defer s.Close(t.Context())
		cat, err := s.Catalog(t.Context())
		if err != nil {
			t.Fatal(err)
		}

		snap, err := s.CreateSlot(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer snap.Close()

		slot, err := s.SlotState(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		found, err := s.Check(t.Context())
		if err != nil {
			t.Fatal(err)
		}

		finding(t, found, "the primary's clock differs", "synchronize")
		times := map[string]time.Time{"catalog": cat.Time, "slot": slot.Time}
		oids := []uint32{cat.Tables[0].Relation.OID}
		for name, in := range map[string]*SlotSnapshot{"a slot's snapshot": snap, "a snapshot": nil} {
			if err := s.InSlotSnapshot(t.Context(), in, oids, time.Hour, func(_ context.Context, l *TableSnapshot) error {
				times[name] = l.Time
				return nil
			}); err != nil {
				t.Fatal(err)
			}
		}

		ctx, stop := context.WithCancel(t.Context())
		unchanged := func(_ history.LSN, at time.Time) { times["watched catalog"] = at; stop() }
		if err := s.Watch(ctx, time.Second, unchanged, func(Catalog) error { return nil }); ctx.Err() == nil {
			t.Fatal(err)
		}
		for name, at := range times {
			if at.Before(began) {
				t.Errorf("%s: %s; want %s or later", name, at, began)
			}
		}
	})
}
