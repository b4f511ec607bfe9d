//go:build data

package volume

import (
	"encoding/csv"
	"math"
	"os"
	"strconv"
	"testing"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/forecasttest"
)

// On growth taken from real projects the errors, in units of the mean change over as many days before, and the
// coverage must keep what is promised.
func TestRealGrowth(t *testing.T) {
	t.Parallel()
	series := growth(t)
	for _, c := range []struct {
		horizon              int
		mase, cover, cover80 float64
	}{{30, 2.0, 0.92, 0.78}, {90, 1.55, 0.90, 0.78}} {
		var own, naive, n, inside, inside80, judged float64
		for i, values := range series {
			for o := 365; o+c.horizon <= len(values); o += 90 {
				scale := meanAbs(differences(values[:o], c.horizon))
				if scale == 0 {
					continue
				}
				actual := values[o+c.horizon-1]
				own += math.Abs(actual-quantiles(values[:o], c.horizon, 0.5)[0][c.horizon-1]) / scale
				naive += math.Abs(actual-values[o-1]) / scale
				n++
				if i%3 != 0 || (o-365)%270 != 0 { // intervals are dear
					continue
				}

				fan, err := Forecast(forecast.Series{Step: 24 * time.Hour, Values: values[:o]}, c.horizon, Options{})
				if err != nil {
					t.Fatal(err)
				}
				p, q := fan.Points[c.horizon-1], fan.Quantiles[c.horizon-1]
				judged++
				if p.Lo <= actual && actual <= p.Hi {
					inside++
				}
				if q.P10 <= actual && actual <= q.P90 {
					inside80++
				}
			}
		}

		t.Logf("%d days: %.0f forecasts, MASE %.3f, last value %.3f; of %.0f 95 %% covers %.3f, p10 to p90 covers %.3f", c.horizon, n, own/n, naive/n, judged, inside/judged, inside80/judged)
		if own/n > c.mase || own > naive {
			t.Errorf("%d days: MASE = %.3f, want at most the last value's %.3f and %v",
				c.horizon, own/n, naive/n, c.mase)
		}
		if inside/judged < c.cover || inside80/judged < c.cover80 {
			t.Errorf("%d days: coverage %.3f and %.3f, want at least %v and %v",
				c.horizon, inside/judged, inside80/judged, c.cover, c.cover80)
		}
	}
}

// growth reads the daily row counts of the real growth series.
func growth(t *testing.T) [][]float64 {
	t.Helper()
	f, err := os.Open(forecasttest.Path(t, "data", "git_volume", "table_volume.csv"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	rows, err := csv.NewReader(f).ReadAll()
	if err != nil {
		t.Fatal(err)
	}

	var out [][]float64
	last, day := "", time.Time{}
	for _, row := range rows[1:] {
		at, _ := time.Parse(time.DateOnly, row[2])
		v, _ := strconv.ParseFloat(row[5], 64)
		if id := row[0] + row[1]; id != last {
			out, last = append(out, nil), id
		} else {
			for day = day.AddDate(0, 0, 1); day.Before(at); day = day.AddDate(0, 0, 1) {
				s := out[len(out)-1]
				out[len(out)-1] = append(s, s[len(s)-1])
			}
		}
		out[len(out)-1], day = append(out[len(out)-1], math.Max(v, 0)), at
	}
	return out
}

// The sets of real growth, scored as docs/reference/benchmarks.md describes.
func TestBeatsALine(t *testing.T) {
	t.Parallel()
	for _, set := range []string{"forum", "rides"} {
		series, horizons := forecasttest.RunningTotals(t, set), []int{30, 90, 365}
		var own, line, above [3]float64
		var origins float64
		for _, values := range series {
			var missed, lineMissed, grown [3]float64
			for o := len(values) - 365; o >= 120; o -= 137 {
				q, now := quantiles(values[:o], 365, 0.5, 0.9), values[o-1]
				origins++
				for i, h := range horizons {
					came := values[o+h-1]
					missed[i] += math.Abs(came - q[0][h-1])
					lineMissed[i] += math.Abs(came - now - (now-values[o-92])/91*float64(h))
					grown[i] += came - now
					if came > q[1][h-1] {
						above[i]++
					}
				}
			}
			for i := range horizons {
				own[i], line[i] = own[i]+missed[i]/grown[i], line[i]+lineMissed[i]/grown[i]
			}
		}

		for i, h := range horizons {
			t.Logf("%s, %d days: %.2f of the line's error, %.0f %% above p90", set, h, own[i]/line[i], 100*above[i]/origins)
			if own[i] > 0.9*line[i] || above[i] > 0.18*origins {
				t.Errorf("%s at %d days: want at most 0.9 of the line's error, and at most 18%% above p90", set, h)
			}
		}
	}
}
