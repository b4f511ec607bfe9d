package predict

import (
	"fmt"
	"math"
	"testing"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
)

func TestRollingPartitionsKeepSizesConstant(t *testing.T) {
	t.Parallel()
	for _, measuredDays := range []int{10, 60} { // of the disk
		f := &fake{now: noon}
		var partitions []forecast.Reference
		for d := range 30 {
			name := fmt.Sprintf("log_%02d", d)
			f.table(name, 1000, append([]float64{1000}, make([]float64, d)...)...)
			f.sample("volume.heap_bytes:public."+name, 0, 10e9)
			partitions = append(partitions, forecast.Reference{Child: "public." + name, Parent: "public.log"})
		}

		for d := range 60 {
			for _, group := range []string{"public.log", "total"} {
				f.sample("volume.rows:"+group, time.Duration(d)*day, 30_000)
				f.sample("volume.heap_bytes:"+group, time.Duration(d)*day, 300e9)
			}
		}

		for h := range measuredDays * 24 {
			f.sample("host.disk_free", time.Duration(h)*time.Hour, 150e9)
		}
		f.sample("host.disk_total", 0, 500e9)
		r, err := New(Options{Store: f, Clock: f.Clock, Partitions: func() []forecast.Reference { return partitions }})
		if err != nil {
			t.Fatal(err)
		}

		run, err := r.Refresh(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range run.Limits {
			if l.Kind == "disk" && l.Note != limits.NoneInSight {
				t.Errorf("after %d days the disk is full on %s: %+v, want no limit in sight",
					measuredDays, date(l.P50), l)
			}
		}

		for _, res := range run.Results {
			if end := res.Points[len(res.Points)-1]; res.Series.ID == "volume.rows:public.log" &&
				math.Abs(end.Mean-30_000) > 300 {
				t.Errorf("the table in 90 days: %+v, want 30,000 rows", end)
			}
		}
	}
}

// The cases are a table that once had ten times its rows, before and after VACUUM FULL, and a mostly empty queue.
func TestHeapForecastReusesFreeSpace(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rows func(ago int) float64
		heap func(ago int) float64
		want float64
	}{
		"purged": {func(ago int) float64 { return 100_000 - 500*float64(ago) + 900_000*float64(ago/100) },
			func(int) float64 { return 100e6 }, 100e6},
		"compacted": {func(ago int) float64 { return 100_000 - 500*float64(ago) + 900_000*float64(ago/100) },
			func(ago int) float64 { return 10e6 - 50e3*float64(ago) + 90e6*float64(ago/100) }, 14.5e6},
		"queue": {func(ago int) float64 { return float64(5 + ago%30) }, func(int) float64 { return 2e9 }, 2e9},
	} {
		f := &fake{now: noon}
		f.table("t", int64(c.rows(0)))
		for ago := 199; ago >= 0; ago-- {
			f.sample("volume.rows:public.t", time.Duration(ago)*day, c.rows(ago))
			f.sample("volume.heap_bytes:public.t", time.Duration(ago)*day, c.heap(ago))
		}
		r := newRunner(t, f)
		if v := volumeOf(t, state(t, r, 90*day), "public.t"); math.Abs(v.Heap.P50-c.want) > 0.05*c.want {
			t.Errorf("%s: %+v in 90 days, want %v", name, v.Heap, c.want)
		}
		s, out, err := r.forecastSeries(t.Context(), "volume.heap_bytes:public.t", 90*day, 80)
		if err != nil || math.Abs(out.Points[89].Mean-c.want) > 0.05*c.want || s.Values[199] != c.heap(0) ||
			math.Abs(s.Values[0]-c.heap(199)) > 1 {
			t.Errorf("%s: %v, heap forecast = %+v after %v, want %v", name, err, out.Points[89], s.Values, c.want)
		}
	}
}

// The table is 13 days old and gains a million rows a day.
func TestShortHistoryGivesWideIntervals(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	f.table("events", 13_000_000)
	for ago := range 13 {
		f.sample("volume.rows:public.events", time.Duration(ago)*day, 13e6-1e6*float64(ago))
	}
	r := newRunner(t, f)
	if v := volumeOf(t, state(t, r, 90*day), "public.events"); v.Rows.P50 != 13e6 || v.Rows.P90 < 103e6 {
		t.Errorf("%+v in 90 days, want up to 103 million", v.Rows)
	}
	_, narrow, err := r.forecastSeries(t.Context(), "volume.rows:public.events", 30*day, 50)
	if err != nil {
		t.Fatal(err)
	}
	_, wide, err := r.forecastSeries(t.Context(), "volume.rows:public.events", 30*day, 95)
	if err != nil || wide.Level != 95 || wide.Points[29].Hi < narrow.Points[29].Hi+20e6 {
		t.Errorf("%v: at 95 %% %+v, at 50 %% %+v, want an upper bound at least 20 million higher at 95 %%",
			err, wide.Points[29], narrow.Points[29])
	}
}
