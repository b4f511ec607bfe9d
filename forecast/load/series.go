package load

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"foreshadow/forecast"
)

// maxTraining limits the number of values that models use, to bound the cost of long histories.
const maxTraining = 12_000

// valueCap limits values so that sums of products do not overflow.
const valueCap = 1e140

// prepared is a series without leading gaps, with other gaps filled, on the models' scales.
type prepared struct {
	first         int       // index in the series of values[0]
	values        []float64 // as measured; NaN where missing
	filled        []float64
	extent        extent // range of filled
	missing       []bool
	seasons       []int // ascending, nonempty, none longer than the values; {1} means no season
	assumed       int   // a season that was assumed rather than detected, or 0
	cycle         int   // see func cycle
	nonNegative   bool
	scale         scale     // log where the values allow it
	onScale       []float64 // filled, on scale
	raw           scale
	onRaw         []float64
	variabilities []float64 // by phase of the season; nil if uniform
}

// scale maps values to zero mean and unit spread, optionally of their logarithm.
type scale struct {
	log        bool
	offset     float64 // added before the logarithm
	mean, unit float64
	lo, hi     float64 // clipping bounds for paths
}

func (s scale) to(v float64) float64 {
	if s.log {
		v = math.Log(v + s.offset)
	}
	return (v - s.mean) / s.unit
}

func (s scale) back(v float64) float64 {
	v = v*s.unit + s.mean
	if s.log {
		return math.Exp(v) - s.offset
	}
	return v
}

func (s scale) clip(v float64) float64 { return min(max(v, s.lo), s.hi) }

func prepare(s forecast.Series, opt Options) (*prepared, error) {
	from := max(len(s.Values)-maxTraining, 0)
	gap := slices.IndexFunc(s.Values[from:], forecast.Finite)
	if gap < 0 {
		return nil, forecast.ErrNoValues
	}
	from += gap
	p := &prepared{first: from, values: slices.Clone(s.Values[from:]), nonNegative: !opt.raw}
	p.missing = make([]bool, len(p.values))
	for i, v := range p.values {
		if !forecast.Finite(v) {
			p.values[i], p.missing[i] = math.NaN(), true
			continue
		}
		p.values[i] = min(max(v, -valueCap), valueCap)
		p.nonNegative = p.nonNegative && v >= 0
	}

	seasons := opt.Seasons
	if seasons == nil {
		p.fillAndScale(1)
		seasons, p.assumed = findSeasons(p.measuredOnScale(), calendar(s.Step))
		seasons = append(seasons, p.assumed)
	}
	p.seasons = usable(seasons, len(p.values))
	p.cycle = cycle(p.seasons[0], s.Step, len(p.values))
	p.dropSpikes()
	if p.filled == nil || slices.Contains(p.missing, true) { // the season matters only for filling gaps
		p.fillAndScale(p.seasons[0])
	}

	p.raw, p.onRaw = p.scale, p.onScale
	if p.scale.log {
		p.raw, p.onRaw = p.makeScale(false)
	}
	p.extent = extentOf(p.filled)
	p.findVariability()
	return p, nil
}

func (p *prepared) fillAndScale(season int) {
	p.filled = fill(p.values, season)
	p.scale, p.onScale = p.makeScale(p.nonNegative)
}

// measuredOnScale returns the scaled values with NaN for missing ones.
func (p *prepared) measuredOnScale() []float64 {
	out := slices.Clone(p.onScale)
	for i, missing := range p.missing {
		if missing {
			out[i] = math.NaN()
		}
	}
	return out
}

// fill interpolates short gaps and fills long ones with the values a season before, or after if there are none.
func fill(values []float64, season int) []float64 {
	out := slices.Clone(values)
	for i := 0; i < len(out); i++ {
		if !math.IsNaN(out[i]) {
			continue
		}
		end := i
		for end < len(out) && math.IsNaN(values[end]) {
			end++
		}

		for k := i; k < end; k++ {
			switch {
			case (end-i > 3 || end == len(out)) && k >= season:
				out[k] = out[k-season]
			case end < len(out):
				out[k] = out[i-1] + (values[end]-out[i-1])*float64(k-i+1)/float64(end-i+1)
			default:
				out[k] = out[k-1]
			}
		}
		i = end
	}
	return out
}

// makeScale chooses a scale and applies it. With zeros, a tenth of the median positive value is added before the
// logarithm.
func (p *prepared) makeScale(log bool) (scale, []float64) {
	s := scale{unit: 1, log: log}
	if log && floats.Min(p.filled) <= 0 {
		positive := slices.DeleteFunc(slices.Clone(p.filled), func(v float64) bool { return v <= 0 })
		s.offset = 0.1 * forecast.Median(positive)
		s.log = len(positive)*2 > len(p.filled) && s.offset > 0
	}
	out := make([]float64, len(p.filled))
	for i, v := range p.filled {
		out[i] = s.to(v)
	}
	mean, spread := moments(out)
	if !(spread > 1e-12*(1+math.Abs(mean))) {
		spread = 1
	}
	s.mean, s.unit = mean, spread
	for i := range out {
		out[i] = (out[i] - mean) / spread
	}
	lo, hi := floats.Min(out), floats.Max(out)
	s.lo, s.hi = lo-clipRange*(hi-lo), hi+clipRange*(hi-lo)
	return s, out
}

// clipRange is how far a path may leave the range of the history, relative to that range.
const clipRange = 0.5

func moments(values []float64) (mean, spread float64) {
	n := float64(len(values))
	for _, v := range values {
		mean += v / n
	}
	for _, v := range values {
		spread += (v - mean) * (v - mean) / n
	}
	return mean, math.Sqrt(spread)
}
