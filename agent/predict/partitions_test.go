package predict

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/forecast"
	"foreshadow/sql/catalog"
)

// partitioned is a fake store with partitioned tables.
type partitioned struct {
	fake
	partitions []forecast.Reference
	ranges     []forecast.PartitionRange
}

// add adds a partition of the first of some nested tables, with a range of days from today. It got perDay rows on
// each of them until now.
func (p *partitioned) add(name string, from, until int, perDay float64, parents ...string) *forecast.PartitionRange {
	daily := make([]float64, max(0, 1-from))
	for d := range daily {
		if from+d < until {
			daily[d] = perDay
		}
	}
	if from <= 0 && until > 0 {
		daily[len(daily)-1] /= 2 // it is noon
	}
	p.table(name, 0, daily...)
	for _, parent := range parents {
		p.partitions = append(p.partitions, forecast.Reference{Child: "public." + name, Parent: "public." + parent})
	}
	at := func(d int) float64 { return float64(noon.Truncate(day).AddDate(0, 0, d).Unix()) }
	p.ranges = append(p.ranges, forecast.PartitionRange{Partition: "public." + name, Parent: "public." + parents[0],
		Key: "at", Timed: true, From: at(from), Until: at(until)})
	return &p.ranges[len(p.ranges)-1]
}

// check compares the medians of predicted_state and of forecast() 90 days ahead, and returns the runner.
func (p *partitioned) check(t *testing.T, want map[string]float64) *Runner {
	t.Helper()
	r, err := New(Options{Store: &p.fake, Clock: p.Clock, Partitions: func() []forecast.Reference { return p.partitions },
		Ranges: func() []forecast.PartitionRange { return p.ranges }})
	if err != nil {
		t.Fatal(err)
	}

	rows, err := r.Tables().Function(t.Context(), "predicted_state",
		catalog.Args{Intervals: map[string]time.Duration{"horizon": 90 * day}})
	if err != nil {
		t.Fatal(err)
	}

	for _, row := range rows {
		name := strings.TrimPrefix(row[0].(string), "public.")
		rows, wanted := want[name]
		if !wanted || row[1] != "rows" {
			continue
		}
		delete(want, name)
		if slices.ContainsFunc(row[2:], func(n any) bool { return n != math.Round(n.(float64)) }) {
			t.Errorf("%v has fractions of rows", row)
		}
		_, alone, err := r.forecastSeries(t.Context(), "volume.rows:public."+name, 90*day, 95)
		if err != nil {
			t.Fatal(err)
		}
		if p50 := row[4].(float64); math.Abs(p50-rows) > 0.01*rows || row[3].(float64) < row[2].(float64) ||
			math.Abs(alone.Points[89].Mean-rows) > 0.01*rows {
			t.Errorf("%v, and %.0f by itself; want %.0f", row, alone.Points[89].Mean, rows)
		}
	}

	if len(want) > 0 {
		t.Errorf("predicted_state lacks the tables %v", want)
	}
	return r
}

func TestPartitionsFillByTheirBounds(t *testing.T) {
	t.Parallel()
	for _, withDefault := range []bool{false, true} {
		p := &partitioned{fake: fake{now: noon}}
		for n := range 6 { // the fifth began three days ago, and the last ends in 57 days
			p.add(fmt.Sprint("log_", n), 30*n-123, 30*n-93, 100, "log")
		}
		want := map[string]float64{"log": 21_350, "log_3": 3000, "log_4": 3000, "log_5": 3000}
		planned := 6350. // an instance gets all rows of the table
		if withDefault {
			rest := p.add("log_rest", 1, 1, 0, "log")
			rest.Default, rest.From, rest.Until = true, math.Inf(-1), math.Inf(1)
			want["log_rest"], planned = 3350, 3000
		}
		if got := volumeOf(t, state(t, p.check(t, want), 90*day), "public.log_5"); math.Abs(got.Rows.P50-planned) > 60 {
			t.Errorf("the last partition is planned with %+v, want %.0f", got.Rows, planned)
		}
	}
}

// No daily partition has enough history by itself.
func TestTenantsKeepTheirShareOfDailyPartitions(t *testing.T) {
	t.Parallel()
	p := &partitioned{fake: fake{now: noon}}
	for d := -20; d < 5; d++ {
		p.add(fmt.Sprint("a_", d+20), d, d+1, 300, "a", "log")
		p.add(fmt.Sprint("b_", d+20), d, d+1, 100, "b", "log")
	}
	p.check(t, map[string]float64{"log": 44_200, "a_19": 300, "a_20": 300, "a_23": 300, "b_23": 100})
}

func TestNumericPartitionsFillInKeyOrder(t *testing.T) {
	t.Parallel()
	p := &partitioned{fake: fake{now: noon}}
	for n := range 4 {
		r := p.add(fmt.Sprint("log_", n), 50*n-70, 50*n-20, 100, "log")
		r.Key, r.Timed, r.From, r.Until = "id", false, float64(5000*n+1), float64(5000*n+5001)
	}
	p.sample("key.last:public.log.id", 0, 7050)
	p.sample("key.first:public.log.id", 0, 1)
	p.sample("key.max:public.log.id", 0, 12_050)
	r := p.check(t, map[string]float64{"log_0": 5000, "log_1": 5000, "log_2": 5000, "log_3": 1050})
	if _, limits := r.Last(); len(limits) != 1 || limits[0].P50.Sub(noon.Add(50*day)).Abs() > day {
		t.Errorf("limits = %+v, want one in 50 days", limits)
	}
}

// An example is a table that is partitioned by date of birth.
func TestRangesUnrelatedToTimeDoNotRouteNewRows(t *testing.T) {
	t.Parallel()
	p := &partitioned{fake: fake{now: noon}}
	for n := range 2 {
		r := p.add(fmt.Sprint("born_", n), -100, 1, 100, "born")
		r.From, r.Until = float64(n)*3e8, float64(n+1)*3e8
	}
	p.check(t, map[string]float64{"born_0": 19_050, "born_1": 19_050})
}

func TestOldestPartitionsLoseRowsFirst(t *testing.T) {
	t.Parallel()
	v := &volumes{tables: []table{{rows: 100}, {rows: 100}, {rows: 200}}}
	g := &group{table{rows: 400}, []int{0, 1, 2}}
	for timed, want := range map[bool]string{true: "map[0:[0] 1:[0] 2:[200]]", false: "map[0:[50] 1:[50] 2:[100]]"} {
		r := &route{share: 1, timed: timed, spans: map[keySpan][]int{{-60, -30}: {0}, {-30, -5}: {1}, {-5, 25}: {2}}}
		if got := fmt.Sprint(v.route(g, []*route{r}, []float64{-200}, false)); got != want {
			t.Errorf("timed %v: %s, want %s", timed, got, want)
		}
	}
}
