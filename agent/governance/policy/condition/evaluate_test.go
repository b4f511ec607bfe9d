package condition

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"foreshadow/sql/sqlerr"
)

var (
	full = Condition{Kind: kindLimit, Value: "disk", Within: 30 * day}
	big  = Condition{Kind: kindVolume, Object: "public.orders", Value: "8 MB", Within: 30 * day}
	keys = Condition{Kind: kindLimit, Value: "integer_key", Within: 30 * day}
	busy = Condition{Kind: kindLoad, Measure: "cpu", Value: "80 %", Within: 30 * day}
)

// shop grows by 100 rows, or 20 kB, a day. Its disk is full in 40 days, its key ends in 20, and its processors are busy
// in the afternoon.
func shop(days int) *store {
	s := newStore()
	s.table(line(days, 40_000, 100)...)
	s.measured("key.last:public.orders.id", line(days, 40_000, 100)...)
	s.measured("key.max:public.orders.id", 42_000)
	s.measured("key.last:public.spare", line(days, 1000, 1)...)
	s.measured("key.max:public.spare", 1<<31-1)
	s.measured("host.disk_total", line(days, 40e6, 0)...)
	s.measured("host.disk_free", line(24*days, 800_000, -20_000./24)...)
	cpu := make([]float64, 24*days)
	for i := range cpu {
		cpu[i] = 0.1 + 0.4*math.Max(0, math.Sin(float64(i)*math.Pi/12))
	}
	s.measured("host.cpu", cpu...)
	return s
}

func TestEvaluateDatesEachKindOfCondition(t *testing.T) {
	t.Parallel()
	e := shop(100).evaluator(t)
	for name, c := range map[string]struct {
		Condition
		object string
		days   float64 // until the median; 0 for none in sight
		value  string
	}{
		"the disk":         {full, "host", 40, "tables and indexes hold 7.63 MB"},
		"bytes of a table": {big, "public.orders", 19.4, "now 7.63 MB, limit 8 MB"},
		"a far value":      {Condition{Kind: kindVolume, Object: "*", Value: "12 MB", Within: 300 * day}, "total", 229, ""},
		"the first key":    {keys, "public.orders.id", 20, "limit 42000 ids"},
		"a key by its name": {Condition{Kind: kindLimit, Value: "sequence", Object: "public.spare", Within: day},
			"public.spare", 0, ""},
		"a quiet host": {busy, "host.cpu", 0, "limit 80 %"},
		"a busy host": {Condition{Kind: kindLoad, Measure: "cpu", Value: "45 %", Within: day}, "host.cpu", 0.5,
			"limit 45 %"},
		"columns": {Condition{Kind: kindLimit, Value: "text_length", Within: day}, "", 0, "less than half"},
	} {
		f, err := e.Evaluate(t.Context(), c.Condition, today)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		days := f.Median.Sub(today).Hours() / 24
		if f.Median.IsZero() {
			days = 0
		}
		if f.Object != c.object || math.Abs(days-c.days) > max(1.5, c.days/50) || !strings.Contains(f.Value, c.value) ||
			!f.Median.IsZero() && (f.Early.IsZero() || f.Early.After(f.Median)) || !f.At.Equal(today) {
			t.Errorf("%s: in %.1f days, %+v, want %s at %q in %v days", name, days, f, c.object, c.value, c.days)
		}
	}
}

// The dates are those that foreshadow.limits_forecast and volume_forecast show at that moment.
func TestAgreesWithTheStoredRun(t *testing.T) {
	t.Parallel()
	s := shop(100)
	e := s.evaluator(t)
	disk, err := e.Evaluate(t.Context(), full, today)
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range s.run.Limits {
		if l.Kind == "disk" && (!l.P50.Equal(disk.Median) || !l.P10.Equal(disk.Early)) {
			t.Errorf("disk forecast = %+v, want the dates of the stored %+v", disk, l)
		}
	}

	table, err := e.Evaluate(t.Context(), big, today)
	if err != nil {
		t.Fatal(err)
	}

	median, early := map[time.Time]float64{}, map[time.Time]float64{}
	for _, r := range s.run.Results {
		if r.Series.Object == "public.orders" && strings.HasSuffix(r.Series.Measure, "_bytes") {
			for _, p := range r.Points {
				median[p.At] += p.Mean
				early[p.At] += p.Hi
			}
		}
	}

	for at := range median {
		if (median[at] >= 8<<20) != !at.Before(table.Median) || (early[at] >= 8<<20) != !at.Before(table.Early) {
			t.Errorf("on %s the table has %.0f, at most %.0f: %+v", at, median[at], early[at], table)
		}
	}
	if len(median) < 10 {
		t.Errorf("%d points were stored, want at least 10", len(median))
	}
}

// What is not known is an error, and never "does not hold".
func TestNotKnownIsAnError(t *testing.T) {
	t.Parallel()
	young, old := shop(10).evaluator(t), shop(100).evaluator(t)
	for name, c := range map[string]struct {
		*Evaluator
		Condition
		at   time.Time
		want error
	}{
		"a young disk":       {young, full, today, ErrNoData},
		"a young table":      {young, big, today, ErrNoData},
		"a young key":        {shop(2).evaluator(t), keys, today, ErrNoData},
		"a young load":       {young, busy, today, ErrNoData},
		"no such limits":     {old, Condition{Kind: kindLimit, Value: "memory", Within: day}, today, ErrNoData},
		"not measured yet":   {old, Condition{Kind: kindLoad, Measure: "memory", Value: "1 GB", Within: day}, today, ErrNoData},
		"no maximum":         {old, Condition{Kind: kindLoad, Measure: "connections", Value: "80 %", Within: day}, today, nil},
		"beyond forecasts":   {old, Condition{Kind: kindVolume, Object: "*", Value: "1 GB", Within: 2000 * day}, today, ErrNoData},
		"forecasts stopped":  {old, full, today.Add(time.Hour), ErrStale},
		"a volume, stopped":  {old, big, today.Add(time.Hour), ErrStale},
		"an unknown table":   {old, Condition{Kind: kindVolume, Object: "orders", Value: "1 GB", Within: day}, today, nil},
		"an unknown object":  {old, Condition{Kind: kindLimit, Value: "disk", Object: "moon", Within: day}, today, nil},
		"no one to ask":      {old, Condition{Kind: kindRisk, Object: "DROP TABLE a", Value: "careful", Within: day}, today, nil},
		"no instance to ask": {old, Condition{Kind: kindPlanChanges, Object: "next", Within: day}, today, nil},
	} {
		f, err := c.Evaluate(t.Context(), c.Condition, c.at)
		if err == nil || c.want != nil && !errors.Is(err, c.want) {
			t.Errorf("%s: %+v, %v, want an error (%v)", name, f, err, c.want)
		}
	}

	_, err := old.Evaluate(t.Context(), Condition{Kind: kindVolume, Object: "orders", Value: "1 GB", Within: day}, today)
	if sqlerr.Code(err) != sqlerr.UndefinedTable {
		t.Errorf("an unknown table: %v, want SQLSTATE 42P01", err)
	}
}

func TestRiskConditionDatesEachVerdict(t *testing.T) {
	t.Parallel()
	first, second := today.Add(20*day), today.Add(50*day)
	e := shop(100).evaluator(t)
	e.o.Assess = func(_ context.Context, ddl string, ahead time.Duration) ([]Verdict, error) {
		switch {
		case ddl != "CREATE INDEX ON orders (state)":
			return []Verdict{{Verdict: "safe"}, {Verdict: fails, Because: "it is there already"}}, nil
		case ahead < 20*day:
			return []Verdict{{Verdict: "safe", ChangesOn: first, ChangesEarly: first.Add(-5 * day), Becomes: "careful"},
				{Verdict: "safe"}}, nil
		case ahead < 50*day:
			return []Verdict{{Verdict: "careful", ChangesOn: second, ChangesEarly: second.Add(-9 * day), Becomes: "dangerous"},
				{Verdict: "safe"}}, nil
		}
		return []Verdict{{Verdict: "dangerous"}}, nil
	}

	for verdict, want := range map[string][2]time.Time{"careful": {first.Add(-5 * day), first},
		"dangerous": {second.Add(-9 * day), second}} {
		c := Condition{Kind: kindRisk, Object: "CREATE INDEX ON orders (state)", Value: verdict, Within: 60 * day}
		f, err := e.Evaluate(t.Context(), c, today)
		if err != nil || !f.Early.Equal(want[0]) || !f.Median.Equal(want[1]) || !c.Holds(f) {
			t.Errorf("%s: %+v, %v, want it to hold with the dates %v", verdict, f, err, want)
		}
		if f, err = e.Evaluate(t.Context(), c, today.Add(-time.Hour)); err != nil {
			t.Errorf("an hour earlier: %+v, %v", f, err)
		}
	}

	c := Condition{Kind: kindRisk, Object: "CREATE INDEX a ON orders (state)", Value: "careful", Within: day}
	if f, err := e.Evaluate(t.Context(), c, today); err == nil {
		t.Errorf("forecast for a failing change = %+v, want an error", f)
	}
	e.o.Assess = func(context.Context, string, time.Duration) ([]Verdict, error) {
		return []Verdict{{Verdict: "safe"}}, nil
	}
	if f, err := e.Evaluate(t.Context(), c, today.Add(day)); !errors.Is(err, ErrStale) {
		t.Errorf("by forecasts of yesterday: %+v, %v, want ErrStale", f, err)
	}
	c.Within = maxWithin
	if f, err := e.Evaluate(t.Context(), c, today); !errors.Is(err, ErrNoData) {
		t.Errorf("beyond the forecasts: %+v, %v, want ErrNoData", f, err)
	}
}

func TestPlanChangesAreCountedUpToHorizon(t *testing.T) {
	t.Parallel()
	e := New(Options{Flips: func(context.Context, string) ([]time.Time, time.Time, error) {
		return []time.Time{today.Add(30 * day), today.Add(5 * day), today.Add(10 * day)}, today.Add(40 * day), nil
	}})
	c := Condition{Kind: kindPlanChanges, Object: "next", Value: "1", Within: 20 * day}
	if f, err := e.Evaluate(t.Context(), c, today); err != nil || !f.Median.Equal(today.Add(10*day)) {
		t.Errorf("the second change: %+v, %v, want a median in 10 days", f, err)
	}
	c.Value = "3"
	if f, err := e.Evaluate(t.Context(), c, today); err != nil || !f.Median.IsZero() {
		t.Errorf("a fourth change: %+v, %v, want no date", f, err)
	}
	c.Within = 60 * day
	if f, err := e.Evaluate(t.Context(), c, today); !errors.Is(err, ErrNoData) {
		t.Errorf("beyond the instance's horizon: %+v, %v, want ErrNoData", f, err)
	}
}

func TestUnknownRiskIsAnErrorUnlessTheConditionHolds(t *testing.T) {
	t.Parallel()
	e := shop(100).evaluator(t)
	for second, want := range map[Verdict]bool{{Verdict: "unknown"}: false, {Verdict: "dangerous"}: true,
		{Verdict: "unknown", Becomes: "dangerous", ChangesOn: today.Add(day)}: true} {
		e.o.Assess = func(context.Context, string, time.Duration) ([]Verdict, error) {
			return []Verdict{{Verdict: "unknown"}, second}, nil
		}
		c := Condition{Kind: kindRisk, Value: "dangerous", Within: 7 * day}
		if f, err := e.Evaluate(t.Context(), c, today); c.Holds(f) != want || (err == nil) != want {
			t.Errorf("%+v: got %+v, %v; want holds = %v, or else an error", second, f, err, want)
		}
	}
}
