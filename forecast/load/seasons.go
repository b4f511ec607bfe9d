package load

import (
	"math"
	"math/bits"
	"math/cmplx"
	"slices"
	"strconv"
	"strings"
	"time"

	"gonum.org/v1/gonum/dsp/fourier"
	"gonum.org/v1/gonum/floats"

	"foreshadow/forecast"
)

// The number of standard errors by which a season's autocorrelation must exceed zero. Daily and weekly seasons are
// expected, so a 5% false positive rate is accepted. Other periods are the best of many candidates and need more. The
// values were chosen on the training parts of the M4, Azure and NAB series.
const (
	calendarThreshold = 1.645
	otherThreshold    = 5
)

// findSeasons detects the season lengths of values. It tests a day, then a week after removing the daily season, and
// failing both, any period up to a third of the history. A season that repeats sooner is replaced by its divisor.
// assumed is a day or week for which the history is too short to decide, or 0.
func findSeasons(values []float64, calendar []int) (found []int, assumed int) {
	take := func(m int, errors float64) {
		if p := newPeriod(values, m); p.significance() > errors {
			m = p.shortest(values, errors)
			values = removeSeason(values, m)
			found = append(found, m)
		}
	}
	for i, m := range calendar {
		shorter := len(found) == i
		take(m, calendarThreshold)
		if shorter && len(found) == i && undecided(values, m) {
			assumed = m
		}
	}
	if len(found) == 0 {
		take(peak(values), otherThreshold)
	}
	return found, assumed
}

// undecided reports whether the history might be too short to detect even a perfect season of m steps: under two
// periods, or under two and a half if those suggest it.
func undecided(values []float64, m int) bool {
	n := len(values)
	return m <= n && (n < 2*m || 2*n < 5*m && newPeriod(values, m).significance() > calendarThreshold/2)
}

// period is a series prepared to test a season of a number of steps; empty for less than two periods.
type period struct {
	steps    int
	x        []float64 // detrended over one period and clipped
	sharp    []float64 // x detrended again, so that slow drift is not taken for a season
	variance float64   // of x
}

// newPeriod clips outliers that occur in fewer than half of the periods.
func newPeriod(values []float64, m int) period {
	if m < 2 || 2*m > len(values) {
		return period{}
	}
	x := clip(detrended(values, m), 0.5/float64(m))
	variance, _ := covariance(x, x, 0)
	return period{m, x, detrended(x, m), variance}
}

// at returns the autocorrelation at lag k and the number of pairs.
func (p period) at(k int) (r float64, pairs int) {
	r, pairs = covariance(p.x, p.sharp, k)
	return r / p.variance, pairs
}

// standardError returns the standard error for a single pair in the absence of a season, from the autocorrelation at
// short lags (Bartlett, 1946).
func (p period) standardError() float64 {
	variance := 1.0
	for _, near := range autocovariances(p.x, p.steps/2)[1:] {
		variance += 2 * near * near / (p.variance * p.variance)
	}
	return math.Sqrt(variance)
}

// significance returns the mean autocorrelation at multiples of the period, in standard errors. It returns 0 unless the
// autocorrelation at one period is positive.
func (p period) significance() float64 {
	if next, _ := p.at(p.steps); !(next > 0) {
		return 0
	}
	sum, pairs := p.products()
	return sum / p.variance / math.Sqrt(pairs) / p.standardError()
}

// products sums x times sharp over all multiples of the period that leave a whole period of pairs, and counts the
// measured pairs. Each value is multiplied only once, by the sum of the earlier values at its phase.
func (p period) products() (sum, pairs float64) {
	n, m := len(p.x), p.steps
	for place := range m {
		var earlier, count float64
		for i := place + m; i < n; i += m {
			if v := p.sharp[i-m]; !math.IsNaN(v) {
				earlier, count = earlier+v, count+1
			}
			if v := p.x[i]; !math.IsNaN(v) {
				sum, pairs = sum+v*earlier, pairs+count
			}
		}
	}
	last, few := covariance(p.x, p.sharp, n/m*m)
	return sum - last*float64(few), pairs - float64(few)
}

// shortest returns the smallest divisor of the period that has the same autocorrelation, within a standard error, and
// whose removal eliminates the period. Without one, it returns the period. values is the series that p was built from.
func (p period) shortest(values []float64, errors float64) int {
	m := p.steps
	r, pairs := p.at(m)
	enough := r - p.standardError()/math.Sqrt(float64(pairs))
	for d := 2; 2*d <= m; d++ {
		if m%d != 0 {
			continue
		}
		if sooner, _ := p.at(d); sooner > enough && newPeriod(values, d).significance() > errors &&
			newPeriod(removeSeason(values, d), m).significance() <= errors {
			return d
		}
	}
	return m
}

// peak returns the period up to a third of the history whose multiples have the highest mean autocovariance above the
// minimum at shorter periods, or 0. A longer period must be better by a tenth.
func peak(values []float64) int {
	most := len(values) / 3
	if most < 2 {
		return 0
	}
	x := clip(detrended(values, most), 0.01)
	r := autocovariances(x, len(values)/2)
	at, height, least := 0, 0.0, math.Inf(1)
	for k, before := 2, r[1]; k <= most; k++ {
		mean, next := atMultiples(r, k), atMultiples(r, k+1)
		if rise := mean - max(least, 0); rise > 1.1*height && mean > before && mean >= next {
			at, height = k, rise
		}
		least, before = min(least, mean), mean
	}
	return at
}

// atMultiples is the mean at the multiples of k; 0 if there are none.
func atMultiples(r []float64, k int) float64 {
	var sum, n float64
	for i := k; i < len(r); i += k {
		sum, n = sum+r[i], n+1
	}
	return sum / max(n, 1)
}

// detrended subtracts from each value the mean of the m values around it, or of the m nearest to the end.
func detrended(values []float64, m int) []float64 {
	var entered, left, count, mean float64 // running sums of the values that entered and left the window
	out := make([]float64, len(values))
	to := 0
	for i, v := range values {
		for end := min(max(i-m/2, 0)+m, len(values)); to < end; to++ {
			if !math.IsNaN(values[to]) {
				entered, count = entered+values[to], count+1
			}
			if to >= m && !math.IsNaN(values[to-m]) {
				left, count = left+values[to-m], count-1
			}
			mean = (entered - left) / count
		}
		out[i] = v - mean
	}
	return out
}

// clip limits values to the quantiles tail and 1 - tail, and returns them.
func clip(values []float64, tail float64) []float64 {
	known := measured(values)
	lo, hi := forecast.SelectQuantile(known, tail), forecast.SelectQuantile(known, 1-tail)
	for i, v := range values {
		if v < lo {
			values[i] = lo
		} else if v > hi {
			values[i] = hi
		}
	}
	return values
}

func measured(values []float64) []float64 {
	out := slices.Clone(values)
	if floats.HasNaN(out) {
		out = slices.DeleteFunc(out, math.IsNaN)
	}
	return out
}

// covariance returns the covariance of two zero-mean series at lag k, over the measured pairs.
func covariance(x, y []float64, k int) (mean float64, pairs int) {
	sum := floats.Dot(x[k:], y[:len(y)-k])
	if !math.IsNaN(sum) {
		return sum / float64(max(len(x)-k, 1)), len(x) - k
	}
	sum = 0
	for i, v := range x[k:] {
		if product := v * y[i]; !math.IsNaN(product) {
			sum += product
			pairs++
		}
	}
	return sum / float64(max(pairs, 1)), pairs
}

// autocovariances returns the covariances of x with itself at the lags 0 to maxLag. It replaces gaps with zeros, since
// testing each pair for them is many times slower, and a long history almost always has one.
func autocovariances(x []float64, maxLag int) []float64 {
	filled, known := make([]float64, len(x)), make([]float64, len(x))
	for i, v := range x {
		if !math.IsNaN(v) {
			filled[i], known[i] = v, 1
		}
	}

	out := laggedProducts(filled, maxLag)
	if !floats.HasNaN(x) {
		for k := range out {
			out[k] /= float64(max(len(x)-k, 1))
		}
		return out
	}
	for k, pairs := range laggedProducts(known, maxLag) {
		out[k] /= max(math.Round(pairs), 1)
	}
	return out
}

// laggedProducts returns the dot products of x with itself at the lags 0 to maxLag. For many lags it uses the Fourier
// transform, because the direct sums take quadratic time.
func laggedProducts(x []float64, maxLag int) []float64 {
	const manyLags = 512
	out := make([]float64, maxLag+1)
	if maxLag < manyLags {
		for k := range out {
			out[k] = floats.Dot(x[k:], x[:len(x)-k])
		}
		return out
	}

	padded := make([]float64, 1<<bits.Len(uint(len(x)+maxLag))) // the zeros keep lags from wrapping around
	copy(padded, x)
	fft := fourier.NewFFT(len(padded))
	spectrum := fft.Coefficients(nil, padded)
	for i, c := range spectrum {
		spectrum[i] = c * cmplx.Conj(c)
	}
	return floats.ScaleTo(out, 1/float64(len(padded)), fft.Sequence(padded, spectrum)[:len(out)])
}

// removeSeason removes a season of m steps by subtracting the median at each phase.
func removeSeason(values []float64, m int) []float64 {
	x, out := detrended(values, m), slices.Clone(values)
	same := make([]float64, 0, len(x)/m+1)
	for phase := range m {
		same = same[:0]
		for i := phase; i < len(x); i += m {
			if !math.IsNaN(x[i]) {
				same = append(same, x[i])
			}
		}
		usual := forecast.SelectQuantile(same, 0.5) // NaN only if all values are NaN
		for i := phase; i < len(out); i += m {
			out[i] -= usual
		}
	}
	return out
}

// calendar returns a day and a week in steps, where those are whole numbers above one.
func calendar(step time.Duration) []int {
	var out []int
	for _, season := range []time.Duration{24 * time.Hour, 7 * 24 * time.Hour} {
		if step > 0 && season%step == 0 && season/step > 1 {
			out = append(out, int(season/step))
		}
	}
	return out
}

// usable sorts season lengths and drops those longer than n. If none remain, it returns {1}, which means no season.
func usable(seasons []int, n int) []int {
	if out := slices.DeleteFunc(join(seasons), func(m int) bool { return m <= 1 || m > n }); len(out) > 0 {
		return out
	}
	return []int{1}
}

// cycle returns the distance between origins: as many short seasons as cover a day, or one season if n values are too
// few.
func cycle(season int, step time.Duration, n int) int {
	if step <= 0 {
		return season
	}
	day := int(min(24*time.Hour/step, time.Duration(n)+1))
	if whole := (day + season - 1) / season * season; whole > 0 && whole <= n {
		return whole
	}
	return season
}

// seasonText names the seasons used.
func (p *prepared) seasonText() string {
	if p.seasons[0] == 1 {
		return ", no season"
	}
	lengths := make([]string, len(p.seasons))
	for i, m := range p.seasons {
		lengths[i] = strconv.Itoa(m)
		if m == p.assumed {
			lengths[i] += " assumed"
		}
	}
	return ", season " + strings.Join(lengths, ",")
}
