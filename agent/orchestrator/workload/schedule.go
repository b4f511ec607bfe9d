package workload

import (
	"math/rand/v2"
	"slices"
	"time"
)

// call is one scheduled transaction: a statement or a group.
type call struct {
	due  time.Duration // since the start of the run
	unit int
	seed uint64 // determines the parameter values
}

// unit is a statement or group that is scheduled as a whole.
type unit struct {
	statements []int
	group      bool
	rate       func(minute int) float64
}

// schedule generates Poisson arrivals whose rate changes each minute. It is determined by the seed.
type schedule struct {
	units  []unit
	factor float64
	end    time.Duration
	random *rand.Rand

	at     time.Duration
	minute int
	sums   []float64 // cumulative rates of the units in this minute
}

func newSchedule(units []unit, factor float64, end time.Duration, seed uint64) *schedule {
	s := &schedule{units: units, factor: factor, end: end, random: rand.New(rand.NewPCG(seed, 0)), minute: -1}
	s.enter(0)
	return s
}

func (s *schedule) enter(minute int) {
	s.minute, s.sums = minute, s.sums[:0]
	sum := 0.0
	for _, u := range s.units {
		sum += u.rate(minute) * s.factor
		s.sums = append(s.sums, sum)
	}
}

func (s *schedule) next() (call, bool) {
	for s.at < s.end {
		total := 0.0
		if len(s.sums) > 0 {
			total = s.sums[len(s.sums)-1]
		}
		border := time.Duration(s.minute+1) * time.Minute
		// An arrival beyond this minute can be discarded, because exponential gaps are memoryless.
		gap := border - s.at
		if total > 0 {
			gap = time.Duration(min(s.random.ExpFloat64()/total, 3600) * float64(time.Second))
		}
		if s.at += gap; s.at >= border {
			s.at = border
			s.enter(s.minute + 1)
			continue
		}
		if s.at >= s.end {
			break
		}
		i, _ := slices.BinarySearch(s.sums, s.random.Float64()*total)
		return call{due: s.at, unit: min(i, len(s.units)-1), seed: s.random.Uint64()}, true
	}
	return call{}, false
}

// units returns the groups, plus each statement with the part of its rate that is not in a group.
func units(o Options, runnable func(int) bool) []unit {
	within := make([]float64, len(o.Statements))
	var out []unit
	for _, g := range o.Groups {
		if g.Rate <= 0 || slices.ContainsFunc(g.Statements, func(i int) bool { return !runnable(i) }) {
			continue // its statements run individually
		}
		for _, i := range g.Statements {
			within[i] += g.Rate
		}
		out = append(out, unit{g.Statements, true, func(int) float64 { return g.Rate }})
	}
	for i, s := range o.Statements {
		if runnable(i) {
			out = append(out, unit{[]int{i}, false, func(minute int) float64 { return max(0, s.at(minute)-within[i]) }})
		}
	}
	return out
}

func (s Statement) at(minute int) float64 {
	if len(s.Curve) == 0 {
		return s.Rate
	}
	return s.Curve[min(minute, len(s.Curve)-1)]
}

func (s Statement) mean() float64 {
	if len(s.Curve) == 0 {
		return s.Rate
	}
	sum := 0.0
	for _, r := range s.Curve {
		sum += r
	}
	return sum / float64(len(s.Curve))
}
