package successor

import (
	"fmt"
	"testing"
)

func TestLimitUnattendedDropsOnlyNamedSlotsAboveTheLimit(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var subjects []string
	s.o.Notify = func(_, subject, _ string) { subjects = append(subjects, subject) }
	s.pg.Exec(t, "postgres", `SELECT pg_create_physical_replication_slot(name, true)
		FROM unnest('{successor_next,successor_other,foreshadow_previous}'::text[]) name`)
	for _, c := range []struct {
		limit int64
		left  string
	}{{1 << 30, "[[foreshadow_previous] [successor_next] [successor_other]]"}, {1 << 20, "[[successor_other]]"}} {
		s.o.WALKeep = c.limit
		k, stop := s.open(t)
		if err := k.LimitUnattended(t.Context(), []string{"next"}); err != nil {
			t.Fatal(err)
		}
		stop()
		if left := fmt.Sprint(s.pg.Query(t, "postgres", "SELECT slot_name FROM pg_replication_slots ORDER BY 1")); left != c.left {
			t.Errorf("limit %d: the slots are %s, want %s", c.limit, left, c.left)
		}
	}
	if len(subjects) != 2 {
		t.Errorf("notices: %q, want 2", subjects)
	}
}
