package predict

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
)

func state(t *testing.T, r *Runner, ahead time.Duration) forecast.PredictedState {
	t.Helper()
	s, err := r.PredictedState(t.Context(), r.o.Clock().Add(ahead))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestGrowthIsDerivedFromCreationTimes(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	f.table("orders", 0, days(401, func(int) float64 { return 100 })...)
	f.sample("volume.heap_bytes:public.orders", 0, 4_010_000)
	s := state(t, newRunner(t, f), 90*day)
	v := volumeOf(t, s, "public.orders")
	if want := 40_100 + 9_000.0; math.Abs(v.Rows.P50-want) > 0.01*want || v.Rows.P10 > v.Rows.P50 ||
		v.Rows.P90 < v.Rows.P50 {
		t.Errorf("rows in 90 days: %+v, want %v", v.Rows, want)
	}
	if v.RowsNow != 40_100 || math.Abs(v.Heap.P50-100*v.Rows.P50) > 1e-6*v.Heap.P50 {
		t.Errorf("now %v rows, heap %+v for rows %+v, want 40,100 rows now and 100 bytes per row",
			v.RowsNow, v.Heap, v.Rows)
	}
	if s.AsOfLSN != "16/B374D848" || s.RunID != 1 || !s.Horizon.Equal(noon.Add(90*day)) {
		t.Errorf("LSN, run and horizon = %v, %v, %v, want 16/B374D848, 1 and 90 days ahead",
			s.AsOfLSN, s.RunID, s.Horizon)
	}
	if half := volumeOf(t, state(t, newRunner(t, f), 12*time.Hour),
		"public.orders"); math.Abs(half.Rows.P50-40_150) > 20 {
		t.Errorf("rows in half a day: %+v, want 40,150", half.Rows)
	}
}

// Each table has its own noise, weekly season and growth.
func TestVolumeIntervalsCoverActualGrowth(t *testing.T) {
	t.Parallel()
	const seed = 7
	t.Logf("seed %d", seed)
	rng := rand.New(rand.NewPCG(seed, seed))
	f := &fake{now: noon}
	truth := map[string]float64{}
	for i := range 40 {
		name, base, growth, noise := fmt.Sprintf("t%02d", i), 10+rng.Float64()*500, rng.Float64()*2, 0.1+rng.Float64()*0.6
		level := 0.0
		at := func(d int) float64 {
			level = 0.98*level + noise*rng.NormFloat64()*0.3
			return math.Round(max(0, base*(1+growth*float64(d)/400)*(1+0.3*math.Sin(float64(d)*2*math.Pi/7)+level)))
		}
		past := days(400, at)
		f.table(name, 0, past...)
		sum := 0.0
		for d := range 60 {
			sum += at(400 + d)
		}
		truth["public."+name] = float64(f.tables[i].rows) + sum
	}

	s := state(t, newRunner(t, f), 60*day)
	inside := 0
	for _, v := range s.ProjectedDataVolume {
		if v.Rows.P10 < 0 || v.Rows.P10 > v.Rows.P50 || v.Rows.P50 > v.Rows.P90 {
			t.Fatalf("quantiles out of order: %+v", v)
		}
		if want := truth[v.Relation]; v.Rows.P10 <= want && want <= v.Rows.P90 {
			inside++
		} else {
			t.Logf("%s grew by %.0f, outside %.0f, %.0f, %.0f", v.Relation, want-v.RowsNow, v.Rows.P10-v.RowsNow,
				v.Rows.P50-v.RowsNow, v.Rows.P90-v.RowsNow)
		}
	}

	t.Logf("%d of %d inside p10 to p90", inside, len(s.ProjectedDataVolume))
	if inside < 26 {
		t.Errorf("%d of 40 outcomes are between p10 and p90, want at least 26", inside)
	}
}

func TestChildFollowsParentAndUnknownStaysWide(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	f.table("orders", 0, days(300, func(int) float64 { return 50 })...)
	f.table("order_items", 45_000)
	f.table("products", 0, days(300, func(int) float64 { return 1 })...)
	f.table("settings", 12)
	f.table("empty", 0)
	r := newRunner(t, f, forecast.Reference{Child: "public.order_items", Parent: "public.products"},
		forecast.Reference{Child: "public.order_items", Parent: "public.orders"},
		forecast.Reference{Child: "public.orders", Parent: "public.settings"})
	s := state(t, r, 30*day)
	orders, items := volumeOf(t, s, "public.orders"), volumeOf(t, s, "public.order_items")
	if math.Abs(items.Rows.P50-3*orders.Rows.P50) > 1 || items.RowsNow != 45_000 {
		t.Errorf("items %+v, orders %+v, want three items per order", items, orders)
	}
	if v := volumeOf(t, s, "public.settings"); v.Rows.P50 != 12 || v.Rows.P10 != 0 || v.Rows.P90 <= 12 {
		t.Errorf("rows of a table without history = %+v, want a wide interval around 12", v.Rows)
	}
	if v := volumeOf(t, s, "public.empty"); v.Rows.P50 != 0 || v.Rows.P10 != 0 {
		t.Errorf("rows of an empty table = %+v, want 0", v.Rows)
	}
}

// A table that is emptied as fast as it is filled holds only young rows, which looks like growth from nothing.
func TestRetentionIsNotGrowth(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	f.table("log", 0, days(60, func(int) float64 { return 1000 })...)
	f.sample("volume.rows_inserted:public.log", 0, 1_000_000)
	f.sample("volume.rows_deleted:public.log", 0, 1_000_000)
	if v := volumeOf(t, state(t, newRunner(t, f), 90*day), "public.log"); v.Rows.P50 > 61_000 {
		t.Errorf("rows in 90 days: %+v, want about 60,000", v.Rows)
	}
}

// The remaining rows do not show how many were deleted.
func TestDeletionsWidenTheInterval(t *testing.T) {
	t.Parallel()
	width := func(deleted float64) (forecast.TableVolume, float64) {
		f := &fake{now: noon}
		f.table("log", 0, days(300, func(int) float64 { return 1000 })...)
		f.sample("volume.rows_inserted:public.log", 0, 1_000_000)
		f.sample("volume.rows_deleted:public.log", 0, deleted)
		r := newRunner(t, f)
		v := volumeOf(t, state(t, r, 90*day), "public.log")
		if text := r.last.Load().run.Results[0].Series.Text; strings.Contains(text, "deleted") != (deleted > 0) {
			t.Errorf("with %v deleted rows, description = %q, want it to mention deletions only if there are any",
				deleted, text)
		}
		return v, v.Rows.P90 - v.Rows.P10
	}
	all, certain := width(0)
	half, unsure := width(500_000)
	_, none := width(1_000_000)
	if math.Abs(all.Rows.P50-390_000) > 4000 || math.Abs(half.Rows.P50-390_000) > 4000 || unsure < certain+40_000 ||
		none > unsure {
		t.Errorf("rows = %+v without deletions and %+v with half deleted, want 390,000; widths = %v, %v, %v, "+
			"want the second to be widest", all.Rows, half.Rows, certain, unsure, none)
	}
}

func TestIntegerKeyRunsOut(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	f.table("events", 0, days(400, func(i int) float64 { return 900 + 100*float64(i%3) })...)
	last := 1<<31 - 1 - 200*1000.0
	f.sample("key.last:public.events.id", 0, last)
	f.sample("key.max:public.events.id", 0, 1<<31-1)
	f.sample("key.first:public.events.id", 0, last-float64(f.tables[0].rows)+1)
	f.sample("key.last:public.lonely_seq", 0, 5)
	f.sample("key.max:public.lonely_seq", 0, 1<<31-1)
	f.sample("limit.xid_age", 0, 60_000_000)
	f.sample("host.disk_free", 0, 1e12)
	f.sample("host.disk_total", 0, 2e12)
	r := newRunner(t, f)
	run, err := r.Refresh(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	found := map[string]forecast.Limit{}
	for _, l := range run.Limits {
		found[l.Kind] = l
	}

	key, truth := found["integer_key"], noon.Add(200*day)
	if off := key.P50.Sub(truth); off.Abs() > 10*day || key.P10.After(truth) ||
		(!key.P90.IsZero() && key.P90.Before(truth)) || key.Current != last {
		t.Errorf("dates of the key's limit = %v, %v, %v, want them around %v", key.P10, key.P50, key.P90, truth)
	}
	if run.Limits[0].Kind != "integer_key" {
		t.Errorf("the first limit is %+v, want integer_key", run.Limits[0])
	}
	for _, kind := range []string{"sequence", "transaction_ids", "disk"} {
		if l, there := found[kind]; !there || !l.P50.IsZero() || l.Note == "" {
			t.Errorf("limit of %s = %+v, want a note and no median date", kind, l)
		}
	}

	s := state(t, r, 365*day)
	if l := s.RiskAssessment.Limits; len(l) != 1 || l[0].Kind != "integer_key" {
		t.Errorf("risks within a year: %+v, want only integer_key", s.RiskAssessment)
	}
	if s := state(t, r, 30*day); len(s.RiskAssessment.Limits) != 0 {
		t.Errorf("risks within a month: %+v, want none", s.RiskAssessment)
	}
}

func TestStatementsShareTheWholeLoad(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon.Add(10 * time.Minute)}
	rng := rand.New(rand.NewPCG(1, 2))
	for h := range 8 * 168 {
		v := 50 + 40*math.Sin(float64(h)*2*math.Pi/24) + 3*rng.NormFloat64()
		f.sample("load.total_calls", time.Duration(h)*time.Hour+11*time.Minute, v)
		f.sample("host.cpu", time.Duration(h)*time.Hour+11*time.Minute, v/200)
	}

	f.sample("load.total_calls", 0, 60)
	f.sample("load.calls:42", time.Minute, 15)
	f.sample("load.calls:42", 0, 15)
	r := newRunner(t, f)
	run, err := r.Refresh(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	byID := map[string]forecast.Result{}
	for _, res := range run.Results {
		byID[res.Series.ID] = res
	}

	total, one := byID["load.total_calls"], byID["load.calls:42"]
	if len(total.Points) != 168 || total.Backtest.Origins == 0 || total.Backtest.Skill < 0.1 ||
		total.Backtest.Coverage < 0.8 {
		t.Errorf("total: %d points, %+v, want 168 points, skill >= 0.1 and coverage >= 0.8",
			len(total.Points), total.Backtest)
	}
	if !total.Points[0].At.Equal(noon) {
		t.Errorf("first point at %v, want the start of the incomplete hour, %v", total.Points[0].At, noon)
	}
	if one.Model != modelShare || len(one.Points) != 168 || one.Points[3].Mean > total.Points[3].Mean ||
		one.Points[3].Hi-one.Points[3].Lo <= 0 {
		t.Errorf("one statement: %s, %+v, want a share of the total, with an interval", one.Model, one.Points[3])
	}

	s := state(t, r, 90*day)
	if len(s.AnticipatedQueryLoad) != 24 {
		t.Fatalf("got %d hours of load, want 24", len(s.AnticipatedQueryLoad))
	}
	for _, q := range s.AnticipatedQueryLoad {
		if c := q.CallsPerSec; c.P10 < 0 || c.P10 > c.P50 || c.P50 > c.P90 || q.At.After(s.Horizon) {
			t.Errorf("load = %+v, want ordered, nonnegative quantiles within the horizon", q)
		}
	}
}

func TestInvalidHorizonsAreRejected(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	f.table("orders", 0, days(100, func(int) float64 { return 5 })...)
	r := newRunner(t, f)
	for _, h := range []time.Duration{0, -time.Hour, 4000 * day} {
		if _, err := r.PredictedState(t.Context(), noon.Add(h)); sqlerr.Code(err) != "22023" {
			t.Errorf("horizon %v: %v", h, err)
		}
	}
}

func TestRunWaitsForCaptureAndThenRepeats(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &fake{now: noon}
		f.table("orders", 0, days(100, func(int) float64 { return 5 })...)
		ready := make(chan struct{})
		r, err := New(Options{Store: f, Ready: ready, Interval: time.Hour})
		if err != nil {
			t.Fatal(err)
		}

		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- r.Run(ctx) }()
		time.Sleep(time.Hour) // of the test's own clock
		synctest.Wait()
		if _, err := r.PredictedState(ctx, time.Now().Add(day)); sqlerr.Code(err) != "55000" || len(f.runs) != 0 {
			t.Errorf("before capture was ready: %v, %d runs, want SQLSTATE 55000 and no run", err, len(f.runs))
		}

		f.failing = errors.New("the store is away")
		close(ready)
		time.Sleep(5 * time.Minute)
		synctest.Wait()
		f.failing = nil
		time.Sleep(10*time.Hour + time.Minute)
		synctest.Wait()
		if n := len(f.runs); n < 10 || n > 12 {
			t.Errorf("%d runs in ten hours, want 10 to 12", n)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// Tables without a creation time follow their parents over generations, and also once they have a history of their own.
func TestDescendantsGrowInProportion(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	f.table("orders", 0, days(400, func(d int) float64 { return float64(100 + d) })...)
	orders := f.tables[0].rows
	f.table("lines", 3*orders)
	f.table("line_taxes", 6*orders)
	f.table("refunds", orders/5)
	f.table("notes", 2*orders)
	for ago := 20; ago > 0; ago-- {
		f.sample("volume.rows:public.notes", time.Duration(ago)*day, float64(2*int(orders)-ago*(1000-ago)))
	}

	f.table("settings", 10)
	f.sample("volume.rows_deleted:public.settings", 0, 0)
	r, err := New(Options{Store: f, Clock: f.Clock, References: func() (all []forecast.Reference) {
		for _, child := range []string{"lines", "refunds", "notes", "settings"} {
			all = append(all, forecast.Reference{Child: "public." + child, Parent: "public.orders"})
		}
		return append(all, forecast.Reference{Child: "public.line_taxes", Parent: "public.lines"})
	}})
	if err != nil {
		t.Fatal(err)
	}

	s := state(t, r, 365*day)
	factor := volumeOf(t, s, "public.orders").Rows.P50 / float64(orders)
	for _, name := range []string{"lines", "line_taxes", "refunds", "notes"} {
		if v := volumeOf(t, s, "public."+name); math.Abs(v.Rows.P50/v.RowsNow/factor-1) > 0.1 {
			t.Errorf("%s: %+v, want a factor of %.2f", name, v, factor)
		}
	}
	if v := volumeOf(t, s, "public.settings"); v.Rows.P10 != 10 || v.Rows.P50 != 10 {
		t.Errorf("a small table that never lost a row: %+v, want p10 and p50 of 10", v.Rows)
	}
}
