package load

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
)

// Names of results that combine or replace the pool. Otherwise Model is the name of a pool member.
const (
	mixed      = "weighted-median"
	afterShift = "naive-after-shift"
)

// How the pool is combined. The power was chosen on the training parts of the M4, Azure and NAB series.
const (
	minSeasons = 4    // short seasons needed to mix the pool; until then, the seasonal naive is used
	power      = 2    // weights fall with this power of the error
	errorFloor = 0.01 // added to errors, so that an error-free model does not dominate
)

// run is one forecast in progress, with the paths of every model at the earlier origins and at the end.
type run struct {
	p       *prepared
	horizon int
	level   float64
	origins []int         // earlier origins, ascending
	tested  int           // steps compared after each earlier origin
	paths   [][][]float64 // by origin (the end is last) and model; nil if a model has no forecast
	model   string
	chosen  [][]float64 // the selected path by origin; nil if there is no forecast
	// references holds the reference model's error at each earlier origin.
	references []float64
	// roughWidths caches the result of rough, which reads the whole history for each step.
	roughWidths []float64
}

func newRun(p *prepared, horizon int, opt Options) *run {
	r := &run{p: p, horizon: horizon, level: cmp.Or(opt.Level, 95)}
	r.origins, r.tested = origins(len(p.filled), horizon, p.cycle, cmp.Or(opt.Origins, DefaultOrigins))
	r.runPool()
	r.choose()
	return r
}

// origins returns up to count earlier origins, one cycle apart. The last leaves the horizon, or at most a third of the
// values, for comparison. At least half of the values precede each origin, because models fitted on fewer would differ
// from the final ones.
func origins(n, horizon, cycle, count int) (at []int, tested int) {
	tested = max(1, min(horizon, n/3))
	least := (n + 1) / 2
	last := n - tested
	if count < 1 || last < least || last < 2 {
		return nil, tested
	}
	step := max(cycle, 1)
	if cycle == 1 {
		step = max(1, tested/4)
	}
	if count > 1 {
		step = max(1, min(step, (last-least)/(count-1)))
	}
	for o := last; o >= max(least, 2) && len(at) < count; o -= step {
		at = append(at, o)
	}
	slices.Reverse(at)
	return at, tested
}

// runPool runs every model at every origin and at the end, and measures the reference.
func (r *run) runPool() {
	n := len(r.p.filled)
	all := append(slices.Clone(r.origins), n)
	r.paths = make([][][]float64, len(all))
	for i := range all {
		r.paths[i] = make([][]float64, len(pool))
	}

	for m, model := range pool {
		var fits []*fitted
		if model.lags != nil {
			fits = model.lags.fit(r.p, all)
		}
		for i, origin := range all {
			steps := r.tested
			if origin == n {
				steps = r.horizon
			}
			switch {
			case model.lags == nil:
				r.paths[i][m] = model.rule(r.p, origin, steps)
			case fits[i] != nil:
				r.paths[i][m] = model.lags.path(r.p, fits[i], origin, steps)
			}
		}
	}

	r.references = make([]float64, len(r.origins))
	for i := range r.origins {
		r.references[i], _ = r.err(i, r.reference(i))
	}
}

// choose takes the weighted median of the pool, or a single rule in the first days and after a level shift.
func (r *run) choose() {
	n, m := len(r.p.filled), r.p.seasons[0]
	switch {
	case r.p.shifted():
		r.take("naive")
		r.model = afterShift
	case n < 24 && m == 1:
		r.take("naive")
	case n < 24 || n < minSeasons*m:
		r.take("seasonal-naive")
	default:
		r.model = mixed
		r.correct(r.medians())
	}
}

func (r *run) take(name string) {
	r.model = name
	for _, paths := range r.paths {
		r.chosen = append(r.chosen, paths[row(name)])
	}
}

// medians computes the weighted medians and returns the weights.
func (r *run) medians() []float64 {
	weights := r.weights()
	for _, paths := range r.paths {
		r.chosen = append(r.chosen, weightedMedian(paths, weights))
	}
	return weights
}

// weights fall with the models' errors at the earlier origins, and sum to 1.
func (r *run) weights() []float64 {
	weights := make([]float64, len(pool))
	for i := range pool {
		weights[i] = 1 / math.Pow(errorFloor+r.relative(i), power)
	}
	floats.Scale(1/floats.Sum(weights), weights)
	return weights
}

type weighted struct{ value, weight float64 }

// weightedMedian returns the weighted median of the paths at each step. It interpolates between values, so that equal
// weights give the ordinary median. Missing paths are skipped.
func weightedMedian(paths [][]float64, weights []float64) []float64 {
	steps := len(slices.MaxFunc(paths, func(a, b []float64) int { return cmp.Compare(len(a), len(b)) }))
	out := make([]float64, steps)
	column := make([]weighted, 0, len(paths))
	for k := range out {
		column = column[:0]
		var half float64
		for i, path := range paths {
			if path != nil {
				column = append(column, weighted{path[k], weights[i]})
				half += weights[i] / 2
			}
		}
		slices.SortFunc(column, func(a, b weighted) int { return cmp.Compare(a.value, b.value) })
		out[k] = middle(column, half)
	}
	return out
}

// middle is the weighted median of sorted values whose weights sum to twice half.
func middle(column []weighted, half float64) float64 {
	at := column[0].weight / 2
	for i := 1; i < len(column); i++ {
		a, b := column[i-1], column[i]
		next := at + (a.weight+b.weight)/2
		if next >= half {
			return a.value + (b.value-a.value)*min(max((half-at)/(next-at), 0), 1)
		}
		at = next
	}
	return column[len(column)-1].value
}
