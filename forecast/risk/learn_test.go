package risk_test

import (
	"math"
	"testing"
	"time"

	"foreshadow/forecast/risk"
)

func TestRatesFollowConsistentMeasurementsButNotOutliers(t *testing.T) {
	t.Parallel()
	measured := func(times float64, seconds ...float64) (all []risk.Measured) {
		for i, s := range seconds { // of a rewrite that takes one second by the shipped rates, and of one that is larger
			all = append(all, risk.Measured{At: monday.Add(time.Duration(i) * time.Hour), Seconds: s,
				Work: risk.Work{Rewrite: times * risk.DefaultRates.Rewrite}})
		}
		return all
	}

	same := make([]float64, 20)
	for i := range same {
		same[i] = 10
	}

	for name, c := range map[string]struct {
		all      []risk.Measured
		low, top float64 // how many times slower than shipped
	}{
		"one":                  {measured(1, 2), 1.4, 1.42},
		"one that is odd":      {measured(1, 1000), 1.99, 2.01},
		"many that agree":      {measured(1, same...), 9, 10.1},
		"an odd one among":     {measured(1, append(same, 0.1)...), 6.5, 8},
		"too short to tell":    {measured(0.01, 0.05), 1, 1},
		"of no work":           {measured(0, 5), 1, 1},
		"the host was changed": {measured(1, append(same, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1)...), 0.95, 1.3},
	} {
		r := risk.DefaultRates.Learn(c.all)
		if slower := risk.DefaultRates.Rewrite / r.Rewrite; slower < c.low || slower > c.top {
			t.Errorf("%s: %.3g times slower, want %g to %g", name, slower, c.low, c.top)
		}
		if r.Scan != risk.DefaultRates.Scan || r.Index != risk.DefaultRates.Index {
			t.Errorf("%s: rates that nothing was measured for have changed", name)
		}
	}

	calibrated := risk.DefaultRates
	calibrated.Measured = monday.Add(30 * time.Minute)
	if r := calibrated.Learn(measured(1, 2)); r != calibrated {
		t.Errorf("rates after a measurement older than the calibration = %+v, want %+v", r, calibrated)
	}
}

func TestMixedWorkCorrectsEachRateByItsShare(t *testing.T) {
	t.Parallel()
	d := risk.DefaultRates
	r := d.Learn([]risk.Measured{{At: monday, Seconds: 8, Work: risk.Work{Scan: d.Scan, Index: 3 * d.Index}}})
	if scan, index := math.Log(d.Scan/r.Scan), math.Log(d.Index/r.Index); math.Abs(index-3*scan) > 1e-9 || scan <= 0 {
		t.Errorf("corrections of the scan and index rates = e^%v and e^%v, want exponents of 1 to 3", scan, index)
	}
}

func TestAssessmentStatesWhenItsRatesWereMeasured(t *testing.T) {
	t.Parallel()
	c, o := shop(1_000_000)
	o.Rates = o.Rates.Learn([]risk.Measured{{At: monday, Seconds: 4, Work: risk.Work{Index: 2 * o.Rates.Index}}})
	for sql, want := range map[string]time.Time{"CREATE INDEX ON orders (state)": monday,
		"ALTER TABLE orders ADD CHECK (state > 0)": {}} {
		if got := assess(t, sql, c, o, 0)[0].Rates.Measured; !got.Equal(want) {
			t.Errorf("%s rests on rates of %v, want %v", sql, got, want)
		}
	}
}

func TestWorkIsReportedOnlyIfItsDurationGivesARate(t *testing.T) {
	t.Parallel()
	c, o := shop(1024)
	script, err := risk.Parse(`BEGIN; ALTER TABLE orders ADD CHECK (state > 0); CREATE INDEX CONCURRENTLY ON orders (state);
		ALTER TABLE nowhere ADD CHECK (a > 0); UPDATE orders SET state = 1; CREATE INDEX ON orders (state); COMMIT`)
	if err != nil {
		t.Fatal(err)
	}
	want := []risk.Work{{}, {Scan: 102_400}, {}, {}, {Change: 1024}, {}, {}}
	got := script.Works(c, o.Tables)
	if len(got) != len(want) || len(got) != len(script.Parts()) {
		t.Fatalf("got the work of %d statements, want %d", len(got), len(want))
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("statement %d: %+v, want %+v", i+1, got[i], want[i])
		}
	}
	if got = script.Works(c, nil); got[1] != (risk.Work{}) {
		t.Errorf("without the table's size: %+v, want no work", got[1])
	}
}
