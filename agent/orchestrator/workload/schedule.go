package workload

import (
	"iter"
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
	rate       float64
}

// schedule returns Poisson arrivals until end. They are determined by the seed.
func schedule(units []unit, factor float64, end time.Duration, seed uint64) iter.Seq[call] {
	return func(yield func(call) bool) {
		random, total := rand.New(rand.NewPCG(seed, 0)), 0.0
		sums := make([]float64, len(units)) // cumulative rates
		for i, u := range units {
			total += u.rate * factor
			sums[i] = total
		}
		for at := random.ExpFloat64() / total; at < end.Seconds(); at += random.ExpFloat64() / total {
			i, _ := slices.BinarySearch(sums, random.Float64()*total)
			if !yield(call{due: time.Duration(at * float64(time.Second)), unit: i, seed: random.Uint64()}) {
				return
			}
		}
	}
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
		out = append(out, unit{g.Statements, true, g.Rate})
	}
	for i, s := range o.Statements {
		if runnable(i) {
			out = append(out, unit{[]int{i}, false, max(0, s.Rate-within[i])})
		}
	}
	return out
}
