package forecast

import (
	"math"
	"slices"
	"time"
)

// Finite reports whether v is neither NaN nor infinite.
func Finite(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }

// Mean returns the arithmetic mean, or NaN for no values.
func Mean(values []float64) float64 {
	var sum float64
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

// Ratio returns a/b, and 1 for 0/0.
func Ratio(a, b float64) float64 {
	if a == 0 && b == 0 {
		return 1
	}
	return a / b
}

// CompareDates sorts earlier dates first. The zero time means never and sorts last.
func CompareDates(a, b time.Time) int {
	if a.IsZero() || b.IsZero() {
		return b.Compare(a)
	}
	return a.Compare(b)
}

// Median returns the median, or NaN for no values. It does not modify values.
func Median(values []float64) float64 { return Quantile(values, 0.5) }

// Quantile returns the p-quantile, interpolating linearly between order statistics (type 7 of Hyndman and Fan, 1996),
// or NaN for no values. values must not contain NaN and is not modified.
func Quantile(values []float64, p float64) float64 {
	return SelectQuantile(append(make([]float64, 0, 16), values...), p) // small inputs stay on the stack
}

// SelectQuantile is Quantile without a copy: it reorders the values.
func SelectQuantile(values []float64, p float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	at := p * float64(len(values)-1)
	i := min(max(int(math.Floor(at)), 0), len(values)-1)
	below := Nth(values, i)
	if at <= float64(i) || i == len(values)-1 {
		return below
	}
	above := slices.Min(values[i+1:])
	return below + (at-float64(i))*(above-below)
}

// Nth returns the value that sorting would put at index k. It uses quickselect and partitions v around that index.
func Nth(v []float64, k int) float64 {
	// Pivots come from deterministic pseudorandom positions, because the ends and the middle are poor pivots in smooth
	// series.
	var state uint64
	scattered := func() float64 {
		state = state*6364136223846793005 + 1442695040888963407 // Knuth's generator for MMIX
		return v[(state>>32)*uint64(len(v))>>32]
	}

	for len(v) > 1 {
		pivot := v[len(v)/2]
		if len(v) > 8 {
			a, b, c := scattered(), scattered(), scattered()
			pivot = max(min(a, b), min(max(a, b), c))
		}
		n := partition(v, pivot)
		if k < n {
			v = v[:n]
			continue
		}
		if n == 0 { // the pivot is the minimum and may have duplicates
			if n = partition(v, math.Nextafter(pivot, math.Inf(1))); k < n || n == 0 {
				break
			}
		}
		v, k = v[n:], k-n
	}
	return v[k]
}

// partition moves the values below a limit to the front and counts them. It swaps every value, because a branch on the
// comparison would be mispredicted half of the time.
func partition(v []float64, limit float64) int {
	n := 0
	for i, x := range v {
		v[i], v[n] = v[n], x
		below := 0
		if x < limit {
			below = 1
		}
		n += below
	}
	return n
}

// QuantileOfSorted is Quantile of values that are in ascending order.
func QuantileOfSorted(sorted []float64, p float64) float64 {
	if len(sorted) == 0 {
		return math.NaN()
	}
	at := max(p, 0) * float64(len(sorted)-1)
	i := int(at)
	if i >= len(sorted)-1 {
		return sorted[len(sorted)-1]
	}
	return sorted[i] + (at-float64(i))*(sorted[i+1]-sorted[i])
}

// ConformalRank returns the 1-based rank, among n sorted values, of the quantile that covers a new exchangeable value
// with probability at least p: the ceil((n+1)p)-th smallest, or the largest (Vovk et al., 2005).
func ConformalRank(n int, p float64) int {
	return min(max(int(math.Ceil(float64(n+1)*p)), 1), n)
}

// NormalQuantile returns the p-quantile of the standard normal distribution.
func NormalQuantile(p float64) float64 { return math.Sqrt2 * math.Erfinv(2*p-1) }

// SeasonalScale is the mean absolute difference between values one season apart: the denominator of MASE and MSIS.
// It falls back to a season of one, and is NaN when nothing can be compared.
func SeasonalScale(values []float64, season int) float64 {
	var sum float64
	n := 0
	for i := season; i < len(values); i++ {
		if d := math.Abs(values[i] - values[i-season]); !math.IsNaN(d) {
			sum += d
			n++
		}
	}
	if n == 0 && season > 1 {
		return SeasonalScale(values, 1)
	}
	return sum / float64(n)
}
