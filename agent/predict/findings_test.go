package predict

import (
	"context"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"foreshadow/agent/predict/findings"
	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
)

func TestChangeHistoryDecidesWhenRowsAreOld(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	f.table("log", 0, slices.Repeat([]float64{100}, 600)...)
	f.tables[0].rel.Columns = []change.Column{{Name: "created_at", TypeOID: pgtype.TimestamptzOID}}
	f.sample("volume.heap_bytes:public.log", 0, 600e6)
	r, err := New(Options{Store: f, Clock: f.Clock,
		Ages: func(context.Context, uint32, string, time.Time) (time.Duration, time.Duration, error) {
			return 94 * day, 60 * day, nil
		}})
	if err != nil {
		t.Fatal(err)
	}
	in, err := r.reader.gather(t.Context(), r.Params())
	if err != nil {
		t.Fatal(err)
	}
	got := r.reader.aging(t.Context(), &in.volumes, 1e6)
	if len(got) != 1 || got[0].ChangedDays != 94 || got[0].WatchedDays != 60 || got[0].KeepDays != 150 ||
		math.Abs(got[0].OldBytes-450e6) > 2e6 || math.Abs(got[0].Daily-1e6) > 2e4 {
		t.Errorf("aging = %+v, want one table: 94 days changed, 60 watched, 150 kept, 450 MB old, 1 MB a day", got)
	}
}

func TestLoadLimitSummariesNameResourceAndDate(t *testing.T) {
	t.Parallel()
	for want, l := range map[string]forecast.Limit{
		"The primary's host runs out of CPU capacity around 2026-11-04 12:00 UTC.": {Kind: "cpu", P10: noon,
			P50: noon.Add(2 * day)},
		"The primary's host runs out of memory now.":          {Kind: "memory", P10: noon, P50: noon},
		"The server runs out of connections, possibly today.": {Kind: "connections", P10: noon},
	} {
		list := findings.Find(t.Context(), nil, findings.Input{At: noon, Limits: []forecast.Limit{l}})
		if len(list.Findings) != 1 || list.Findings[0].Summary != want {
			t.Errorf("want %q in %+v", want, list)
		}
	}
}
