package condition

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// backtest runs one on a store of its own.
func backtest(t *testing.T, s *store, c Condition) []Firing {
	t.Helper()
	fired, note, err := s.evaluator(t).Backtest(t.Context(), c, s.now)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s %s %s %s: %+v %s", c.Kind, c.Value, c.Measure, c.Object, fired, note)
	return fired
}

// A limit that is met 40 days before today is foreseen 30 days earlier, by each kind of condition, once.
func TestGrowthIntoALimitFiresOnceAndRightly(t *testing.T) {
	t.Parallel()
	met := today.Truncate(day).Add(-40 * day)
	s := newStore()
	s.table(line(300, 40_000, 100)...)
	s.measured("key.last:public.orders.id", line(300, 40_000, 100)...)
	s.measured("key.max:public.orders.id", line(300, 36_000, 0)...)
	s.measured("host.disk_total", line(300, 40e6, 0)...)
	s.measured("host.disk_free", line(24*300, -800_000, -20_000./24)...) // it was made larger since
	for name, c := range map[string]Condition{
		"bytes": {Kind: kindVolume, Object: "public.orders", Value: "7200000"},
		"rows":  {Kind: kindVolume, Object: "*", Measure: "rows", Value: "36000"},
		"key":   {Kind: kindLimit, Value: "integer_key"},
		"disk":  {Kind: kindLimit, Value: "disk"},
	} {
		c.Within = 30 * day
		fired := backtest(t, s, c)
		if len(fired) != 1 || fired[0].Outcome != Right || fired[0].Reached.Sub(met).Abs() > 2*day ||
			fired[0].At.Sub(met.Add(-28*day)).Abs() > 3*day {
			t.Errorf("%s was met on %s: %+v, want one correct alarm about 28 days earlier",
				name, met.Format(time.DateOnly), fired)
		}
	}
}

// On the agent's first day the past is known from the rows' creation dates, and later from what was stored on that day.
func TestFirstDayUsesRowCreationDates(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]int{"today": 0, "50 days ago": 50} {
		s := newStore()
		s.created = line(300, 100, 0)
		bytes, last := 1_500_000., 30_000.
		if first > 0 {
			rows := line(first, 30_000, 100)
			s.table(rows...)
			s.measured("volume.rows_created:public.orders", line(300, 30_000, 100)...)
			s.measured("key.last:public.orders.id", rows...)
			s.measured("key.max:public.orders.id", line(first, 31_000, 0)...)
		} else {
			for measure, share := range map[string]float64{"heap": 2, "index": 1, "toast": 1} {
				s.measured("volume."+measure+"_bytes:public.orders", share*bytes)
			}
			s.measured("key.last:public.orders.id", last)
			s.measured("key.max:public.orders.id", 31_000)
		}

		met := today.Truncate(day).Add(-40 * day)
		c := Condition{Kind: kindVolume, Object: "public.orders", Value: "5200000", Within: 30 * day}
		if fired := backtest(t, s, c); len(fired) != 1 || fired[0].Outcome != Right ||
			fired[0].Reached.Sub(met).Abs() > 3*day {
			t.Errorf("the agent began %s, the size was met on %s: %+v", name, met.Format(time.DateOnly), fired)
		}
		c = Condition{Kind: kindLimit, Value: "integer_key", Within: 30 * day}
		if fired := backtest(t, s, c); len(fired) != 1 || fired[0].Outcome != Undecided ||
			fired[0].At.Sub(today.Add(-18*day)).Abs() > 3*day {
			t.Errorf("the agent began %s, the key ends in 10 days: %+v", name, fired)
		}
	}
}

func TestSeriesShorterThanBacktestStillFires(t *testing.T) {
	t.Parallel()
	s := newStore()
	s.table(line(60, 40_000, 100)...)
	s.measured("host.cpu", line(24*40, 0.6, 0.0004)...)
	for _, c := range []Condition{{Kind: kindVolume, Object: "public.orders", Measure: "rows", Value: "41000"},
		{Kind: kindLoad, Measure: "cpu", Value: "70 %"}} {
		c.Within = 30 * day
		if fired := backtest(t, s, c); len(fired) != 1 || fired[0].Outcome != Undecided {
			t.Errorf("%s: %+v, want one undecided alarm", c, fired)
		}
	}
	if _, _, err := s.evaluator(t).Backtest(t.Context(), Condition{Kind: kindVolume, Object: "public.lost", Value: "1 GB",
		Within: 30 * day}, today); err == nil {
		t.Error("a table that does not exist was tested")
	}
}

func TestLaterDataRefutesAlarmOrLeavesItUndecided(t *testing.T) {
	t.Parallel()
	grows := func(until int) *store { // by 100 rows a day, up to so many days ago
		rows := line(300, 40_000, 100)
		for i := range rows {
			rows[i] = min(rows[i], rows[len(rows)-1-until])
		}
		s := newStore()
		s.table(rows...)
		return s
	}

	c := Condition{Kind: kindVolume, Object: "public.orders", Measure: "rows", Value: "35000", Within: 30 * day}
	if fired := backtest(t, grows(60), c); len(fired) != 1 || fired[0].Outcome != FalseAlarm {
		t.Errorf("the growth ended 60 days ago, 10 days before the limit: %+v", fired)
	}
	paused := line(300, 41_000, 100)
	for i := range paused { // no growth between 60 and 50 days ago
		paused[i] -= 100 * float64(min(max(i-239, 0), 10))
	}

	s := newStore()
	s.table(paused...)
	c.Value = "36000"
	if fired := backtest(t, s, c); len(fired) == 0 || fired[0].Outcome != Early || *fired[0].WarningDays < 36 ||
		*fired[0].WarningDays > 40 {
		t.Errorf("a pause delayed the limit by 10 days: %+v", fired)
	}
	c.Value = "42000"
	if fired := backtest(t, grows(0), c); len(fired) != 1 || fired[0].Outcome != Undecided {
		t.Errorf("the limit comes in 20 days: %+v, want one undecided alarm", fired)
	}
}

func TestFlatSeriesNeverFire(t *testing.T) {
	t.Parallel()
	s := newStore()
	s.table(line(300, 40_000, 0)...)
	cpu := make([]float64, 24*200)
	rng := rand.New(rand.NewPCG(1, 1))
	for i := range cpu {
		cpu[i] = 0.3 + 0.2*math.Sin(float64(i)*math.Pi/12) + 0.02*rng.NormFloat64()
	}
	s.measured("host.cpu", cpu...)
	for _, c := range []Condition{
		{Kind: kindVolume, Object: "public.orders", Measure: "rows", Value: "40001", Within: 300 * day},
		{Kind: kindLoad, Measure: "cpu", Value: "80 %", Within: 60 * day},
		{Kind: kindLimit, Value: "cpu", Within: 60 * day},
	} {
		if fired := backtest(t, s, c); len(fired) > 0 {
			t.Errorf("%+v fired %+v, want no alarm", c, fired)
		}
	}
}

// Growth with noise crosses a limit more than once, and the policy fires once.
func TestNoiseDoesNotFlap(t *testing.T) {
	t.Parallel()
	for seed := range uint64(5) {
		rng := rand.New(rand.NewPCG(seed, seed))
		rows := line(300, 40_000, 100)
		for i := range rows {
			rows[i] += 300 * rng.NormFloat64()
		}
		s := newStore()
		s.table(rows...)
		c := Condition{Kind: kindVolume, Object: "public.orders", Measure: "rows", Value: "37000", Within: 30 * day}
		if fired := backtest(t, s, c); len(fired) != 1 || fired[0].Outcome != Right {
			t.Errorf("seed %d: %+v, want one correct alarm", seed, fired)
		}
	}
}

// What is said of a day does not depend on later ones: two databases with the same past and other futures have the same
// dates up to the day on which they part.
func TestTheFutureIsNotRead(t *testing.T) {
	t.Parallel()
	const parts, hours = 30, 29*24 + 13 // days and hours until now that differ
	world := func(seed uint64) *store {
		s, rng := newStore(), rand.New(rand.NewPCG(seed, 1))
		same := rand.New(rand.NewPCG(7, 7))
		now := func(i, n int) float64 { // noise of the common past, then of the world's own
			a := same.NormFloat64()
			if i < n {
				return a
			}
			return 20 * float64(seed) * rng.Float64()
		}

		rows, last, ceiling := line(200, 40_000, 100), line(200, 40_000, 100), line(200, 36_000, 0)
		for i := range rows {
			rows[i] += 50 * now(i, len(rows)-parts)
			last[i] += 50 * math.Abs(now(i, len(rows)-parts))
			ceiling[i] += 100 * max(0, now(i, len(rows)-parts)-10)
		}

		s.table(rows...)
		s.measured("key.last:public.orders.id", last...)
		s.measured("key.max:public.orders.id", ceiling...)
		free, cpu := line(24*200, 400_000, -20_000./24), make([]float64, 24*200)
		for i := range cpu {
			free[i] -= 1000 * now(i, len(cpu)-hours)
			cpu[i] = 0.3 + 0.3*math.Sin(float64(i)*math.Pi/12)*float64(i)/3000 + 0.01*now(i, len(cpu)-hours)
		}
		s.measured("host.disk_free", free...)
		s.measured("host.disk_total", line(200, 40e6, 0)...)
		s.measured("host.cpu", cpu...)
		return s
	}

	parted := today.Truncate(day).Add(-(parts - 1) * day)
	worlds := []*Evaluator{world(0).evaluator(t), world(1).evaluator(t)}
	for _, c := range []Condition{
		{Kind: kindVolume, Object: "public.orders", Value: "7 MB"}, {Kind: kindVolume, Object: "*", Value: "7 MB"},
		{Kind: kindLimit, Value: "integer_key"}, {Kind: kindLimit, Value: "disk"},
		{Kind: kindLoad, Measure: "cpu", Value: "65 %"},
	} {
		th, err := c.threshold()
		if err != nil {
			t.Fatal(err)
		}

		var said [2][]string
		for i, e := range worlds {
			days, _, err := e.o.Forecasts.Past(t.Context(), th, 100*day, today.Add(-60*day))
			if err != nil {
				t.Fatal(err)
			}
			for _, p := range days {
				for _, l := range p.Limits {
					if !p.At.After(parted) {
						said[i] = append(said[i], fmt.Sprint(p.At, l.Object, l.Current, l.Max, l.P50))
					}
				}
			}
		}
		if d := cmp.Diff(said[0], said[1]); d != "" || len(said[0]) < 20 {
			t.Errorf("%+v on %d days, in another future: %s, want at least 20 days and no difference",
				c, len(said[0]), d)
		}
	}
}
