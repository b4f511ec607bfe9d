package predict

import (
	"math"
	"strings"
	"testing"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
)

// addOfficeLoad adds hourly samples for some days up to today. They peak in the middle of working days, and are a fifth
// of that at other times.
func addOfficeLoad(f *fake, id string, n int, peak func(day int) float64) {
	for h := n * 24; h > 0; h-- {
		at := f.now.Add(-time.Duration(h) * time.Hour)
		v := peak(n - int(f.now.Truncate(day).Sub(at.Truncate(day))/day))
		if at.Hour() < 9 || at.Hour() > 16 || at.Weekday() == time.Saturday || at.Weekday() == time.Sunday {
			v /= 5
		}
		f.sample(id, time.Duration(h)*time.Hour, v)
	}
}

// limitOf is a run's limit of one kind.
func limitOf(t *testing.T, f *fake, kind string) forecast.Limit {
	t.Helper()
	run, err := newRunner(t, f).Refresh(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range run.Limits {
		if l.Kind == kind {
			return l
		}
	}
	t.Fatalf("no limit of %s in %+v", kind, run.Limits)
	return forecast.Limit{}
}

// The weekday peak is 0.70 and grows by 0.01 a week, so the limit is 30 weeks away. Idle days, an outlier and gaps must
// not move it.
func TestCPULimitFollowsPeakHours(t *testing.T) {
	t.Parallel()
	growing := func(d int) float64 { return 0.70 - 0.01*float64(120-d)/7 }
	for name, peak := range map[string]func(int) float64{
		"steady":  growing,
		"odd day": func(d int) float64 { return growing(d) + map[int]float64{117: 0.29}[d] },
		"gap": func(d int) float64 {
			if d > 60 && d < 75 {
				return math.NaN()
			}
			return growing(d)
		},
	} {
		for _, at := range []time.Time{noon, noon.AddDate(0, 0, -2)} { // a Monday and a Saturday
			f := &fake{now: at}
			addOfficeLoad(f, "host.cpu", 120, peak)
			l := limitOf(t, f, "cpu")
			if in := l.P50.Sub(f.now).Hours() / 24 / 7; l.P50.IsZero() || in < 24 || in > 38 ||
				math.Abs(l.Current-0.70) > 0.02 || l.P10.After(l.P50) || l.Max != 1 {
				t.Errorf("%s, on %s: the CPU limit is in %.1f weeks, want 24 to 38: %+v", name, at.Weekday(), in, l)
			}
		}
	}
}

func TestUndatedHostLimitsStateTheReason(t *testing.T) {
	t.Parallel()
	level := func(v float64) func(int) float64 { return func(int) float64 { return v } }
	for name, c := range map[string]struct {
		days int
		peak func(int) float64
		note string
	}{
		"level":       {90, level(0.6), limits.NoneInSight},
		"falling":     {90, func(d int) float64 { return 0.9 - 0.004*float64(d) }, limits.NoneInSight},
		"short":       {12, level(0.6), noteShortHistory},
		"always busy": {90, level(1), limits.Reached},
	} {
		f := &fake{now: noon}
		addOfficeLoad(f, "host.cpu", c.days, c.peak)
		if l := limitOf(t, f, "cpu"); l.Note != c.note || l.P50.IsZero() != (c.note != limits.Reached) {
			t.Errorf("%s: %+v, want %q", name, l, c.note)
		}
	}

	f := &fake{now: noon}
	for d := range 60 { // the agent was away for most of each day: no day's peak is known
		f.sample("host.cpu", time.Duration(d)*day, 0.01*float64(60-d))
	}
	if l := limitOf(t, f, "cpu"); l.Note != noteShortHistory {
		t.Errorf("limit with one sample a day = %+v, want the note %q", l, noteShortHistory)
	}
}

func TestConnectionLimitIsDatedBeyondTheLoadHorizon(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	addOfficeLoad(f, "db.connections", 60, func(d int) float64 { return 30 + float64(d)/2 })
	f.sample("db.max_connections", 0, 97)
	l := limitOf(t, f, "connections")
	if in := l.P50.Sub(f.now).Hours() / 24; l.P50.IsZero() || in < 55 || in > 95 {
		t.Errorf("connections run out in %.0f days, want 55 to 95: %+v", in, l)
	}
}

// Other files take a gigabyte a day, and the disk was recently enlarged.
func TestDiskLimitIncludesGrowthOutsideTables(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	f.table("steady", 1000)
	for h := range 60 * 24 {
		size := 200e9
		if h > 20*24 {
			size = 185e9
		}
		f.sample("host.disk_free", time.Duration(h)*time.Hour, size-170e9+1e9*float64(h)/24)
		f.sample("host.disk_total", time.Duration(h)*time.Hour, size)
	}
	l := limitOf(t, f, "disk")
	if in := l.P50.Sub(f.now).Hours() / 24; l.P50.IsZero() || in < 25 || in > 36 {
		t.Errorf("the disk is full in %.0f days, want 25 to 36: %+v", in, l)
	}
}

func TestTablespaceDiskFillsSeparatelyFromDataDisk(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	f.table("growing", 0, days(100, func(int) float64 { return 1000 })...)
	f.sample("volume.heap_bytes:public.growing", 0, 100e9)
	for h := range 60 * 24 {
		f.sample("host.disk_free:/fast", time.Duration(h)*time.Hour, 30e9+1e9*float64(h)/24)
	}
	f.sample("host.disk_total:/fast", 0, 200e9)
	f.sample("host.disk_free", 0, 30e9)
	f.sample("host.disk_total", 0, 200e9)
	run, err := newRunner(t, f).Refresh(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]forecast.Limit{}
	for _, l := range run.Limits {
		found[l.Kind+" "+l.Object] = l
	}
	if in := found["disk /fast"].P50.Sub(f.now).Hours() / 24; in < 25 || in > 36 ||
		found["disk host"].Note != noteShortHistory {
		t.Errorf("the tablespace is full in %.0f days, want 25 to 36, and no date for the data disk: %+v",
			in, run.Limits)
	}
}

func TestWraparoundIsDatedDespiteMaximumFreezeAge(t *testing.T) {
	t.Parallel()
	for last, note := range map[float64]string{1.5e9: limits.NoneInSight, 1.9e9: "if old rows stay unfrozen"} {
		f := &fake{now: noon}
		for h := range 48 {
			f.sample("limit.xid_age", time.Duration(h)*time.Hour, last-1e6*float64(h))
		}
		f.sample("limit.xid_freeze", 0, 2e9)
		if l := limitOf(t, f, "transaction_ids"); !strings.HasPrefix(l.Note, note) || l.P50.IsZero() != (last < 1.6e9) {
			t.Errorf("limit at an age of %v = %+v, want the note %q, and a date only from 1.6e9", last, l, note)
		}
	}
}

// Most IDs are used in one hour a day, or on one day a week: 24.6 million a day, with 200 million left.
func TestWraparoundDateAveragesOverBatches(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hours, every int
		burst        float64
	}{"nightly": {60 * 24, 24, 20e6}, "for two days": {48, 24, 20e6}, "weekly": {60 * 24, 168, 138.8e6}} {
		f := &fake{now: noon}
		age := float64(maxAge - 200e6)
		for h := range c.hours {
			f.sample("limit.xid_age", time.Duration(h)*time.Hour, age)
			age -= 0.2e6
			if h%c.every == 10 {
				age -= c.burst - 0.2e6
			}
		}
		l := limitOf(t, f, "transaction_ids")
		if in := l.P50.Sub(f.now).Hours() / 24; math.Abs(in-8.13) > 0.2 || l.P10.After(l.P50) ||
			l.P90.Before(l.P50) || l.P10.Sub(f.now) < 7*day {
			t.Errorf("%s: transaction IDs run out in %.1f days, want 8.13: %+v", name, in, l)
		}
	}
}

func TestOnlyNearLimitsAreDatedWithoutHistory(t *testing.T) {
	t.Parallel()
	for _, used := range []float64{30, 70, 96} {
		f := &fake{now: noon}
		f.table("steady", 1000)
		f.sample("volume.heap_bytes:public.steady", 0, 1e6)
		f.sample("db.connections", 0, used)
		f.sample("db.max_connections", 0, 100)
		f.sample("host.disk_free", 0, (100-used)*1e9)
		f.sample("host.disk_total", 0, 100e9)
		for _, kind := range []string{"connections", "disk"} {
			if l := limitOf(t, f, kind); l.P10.IsZero() != (used < 96) {
				t.Errorf("limit with %v%% in use = %+v, want a date only from 96%%", used, l)
			}
		}
	}
}
