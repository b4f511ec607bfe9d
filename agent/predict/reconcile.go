package predict

import (
	"slices"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// totalOf maps each kind of part to the series that sums all parts, including "other".
var totalOf = map[series.Measure]series.Measure{
	series.LoadCalls: series.LoadTotalCalls, series.LoadTimeMS: series.LoadTotalTimeMS,
	series.ActivityUser: series.ActivityTotal, series.ActivityApplication: series.ActivityTotal,
}

// reconcile adjusts the parts so that they add up to the total at each step. The total is unchanged, because it is
// smoother and has the longest history. The difference is distributed in proportion to the parts' variances: weighted
// least squares with independent errors and an exact total (Wickramasuriya et al., 2019).
func reconcile(results []forecast.Result) {
	parts := map[series.Measure][]*forecast.Result{}
	for i := range results {
		r := &results[i]
		measure, object, _ := series.Parse(r.Series.ID)
		if _, part := totalOf[measure]; part && object != "" {
			parts[measure] = append(parts[measure], r)
		}
	}

	for measure, of := range parts {
		whole := resultOf(results, totalOf[measure].Name)
		if whole == nil {
			continue
		}
		for _, p := range whole.Points {
			var at []*forecast.Point
			for _, r := range of {
				if k, ok := slices.BinarySearchFunc(r.Points, p, byTime); ok {
					at = append(at, &r.Points[k])
				}
			}
			share(at, p.Mean)
		}
	}
}

func byTime(a, b forecast.Point) int { return a.At.Compare(b.At) }

// share shifts points with their intervals until they add up to sum. None falls below zero.
func share(points []*forecast.Point, sum float64) {
	for range points { // every round except the last clamps a point to zero
		missing, variance, left := sum, 0.0, 0.0
		for _, p := range points {
			missing -= p.Mean
			left += p.Mean
			if p.Mean > 0 {
				variance += spreadOf(p)
			}
		}
		if missing == 0 || left == 0 {
			return
		}

		below := false
		for _, p := range points {
			if p.Mean <= 0 {
				continue
			}
			by := missing * p.Mean / left
			if variance > 0 {
				by = missing * spreadOf(p) / variance
			}
			by = max(by, -p.Mean)
			below = below || by == -p.Mean
			p.Mean, p.Lo, p.Hi = p.Mean+by, max(p.Lo+by, 0), max(p.Hi+by, 0)
		}
		if !below {
			return
		}
	}
}

// spreadOf is proportional to the variance that an interval implies.
func spreadOf(p *forecast.Point) float64 { return (p.Hi - p.Lo) * (p.Hi - p.Lo) }
