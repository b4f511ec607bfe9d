package ols

import (
	"cmp"
	"errors"
	"math"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"
)

// sample is a regression problem with known slopes and a little noise.
func sample(p, n int, seed uint64) *Design {
	r := rand.New(rand.NewPCG(seed, 1))
	regressors, target := make([][]float64, p), make([]float64, n)
	for i := range target {
		target[i] = 3 + 0.01*r.NormFloat64()
		for j := range regressors {
			regressors[j] = append(regressors[j], r.NormFloat64()+2)
			target[i] += float64(j+1) * regressors[j][i]
		}
	}
	return NewDesign(regressors, target, nil, float64(n))
}

func whole(d *Design) *Gram {
	g := NewGram(len(d.columns) - 2)
	g.Add(d, 0, len(d.weights))
	return g
}

// The sums that lags share, added in two parts, and those of single rows equal the sums by their definition.
func TestSumsOfProductsMatchTheirDefinition(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		const longest = 8
		n := 100 - rapid.IntRange(0, 99).Draw(t, "rows")
		v := rapid.SliceOfN(rapid.Float64Range(-5, 5), longest+n, longest+n).Draw(t, "values")
		missing := make([]bool, n)
		for _, row := range rapid.SliceOfN(rapid.IntRange(0, n-1), 0, 4).Draw(t, "missing") {
			missing[row] = true
		}

		halfLife := rapid.SampledFrom([]float64{0, 7, 168}).Draw(t, "half-life")
		var regressors [][]float64
		for lag := 1; lag <= longest; lag++ {
			if rapid.IntRange(0, 3).Draw(t, "used") < 3 {
				regressors = append(regressors, v[longest-lag:][:n])
			}
		}

		d := NewDesign(regressors, v[longest:], missing, halfLife)
		shared, single := NewGram(len(regressors)), NewGram(len(regressors))
		cut := rapid.IntRange(0, n).Draw(t, "cut")
		shared.Add(d, 0, cut)
		shared.Add(d, cut, n)
		var rows []int
		var weights []float64
		for row := range n {
			if !missing[row] {
				rows = append(rows, row)
				weights = append(weights, math.Exp2(float64(row+1-n)/cmp.Or(halfLife, math.Inf(1))))
			}
		}

		single.addRows(d, rows, weights)
		for j, y := range d.columns {
			for i, x := range d.columns[:j+1] {
				var want float64
				for k, row := range rows {
					want += weights[k] * x[row] * y[row]
				}
				if math.Abs(shared.at(i, j)-want) > 1e-10 || math.Abs(single.at(i, j)-want) > 1e-10 {
					t.Fatalf("columns %d and %d: %v and %v, want %v", i, j, shared.at(i, j), single.at(i, j), want)
				}
			}
		}
	})
}

func TestRegressIsExact(t *testing.T) {
	t.Parallel()
	for _, p := range []int{1, 2, 9, 34} {
		for _, ridge := range []float64{0, 1e-3} {
			g := whole(sample(p, 300, uint64(p)))
			a, errA := g.Solve(ridge)
			b, errB := g.Regress(ridge)
			if errA != nil || errB != nil {
				t.Fatalf("%d predictors: Solve: %v, Regress: %v", p, errA, errB)
			}
			if d := math.Abs(a.Intercept - b.Intercept); d > 1e-9 {
				t.Errorf("p %d ridge %v: intercepts %v and %v, want them equal", p, ridge, a.Intercept, b.Intercept)
			}
			for j := range a.Slopes {
				if d := math.Abs(a.Slopes[j] - b.Slopes[j]); d > 1e-10 {
					t.Errorf("p %d ridge %v slope %d: %v and %v, want them equal",
						p, ridge, j, a.Slopes[j], b.Slopes[j])
				}
			}
		}
	}
}

func TestSolveFindsSlopes(t *testing.T) {
	t.Parallel()
	f, err := whole(sample(5, 400, 7)).Solve(0)
	if err != nil {
		t.Fatal(err)
	}
	for j, b := range f.Slopes {
		if math.Abs(b-float64(j+1)) > 0.01 {
			t.Errorf("slope %d is %v, want %d", j, b, j+1)
		}
	}
	if math.Abs(f.Intercept-3) > 0.05 {
		t.Errorf("intercept is %v, want 3", f.Intercept)
	}
}

func TestHuberIgnoresOutliers(t *testing.T) {
	t.Parallel()
	d := sample(2, 200, 3)
	for i := 0; i < 200; i += 10 {
		d.columns[3][i] += 500
	}
	plain, _ := whole(d).Solve(0)
	robust, err := Huber{K: 2, Passes: 10}.Fit(d, 200, whole(d), nil)
	if err != nil {
		t.Fatal(err)
	}
	if math.Abs(robust.Intercept-3) > 0.5 || math.Abs(plain.Intercept-3) < 2 {
		t.Errorf("intercepts: robust %v, plain %v, want only the robust one near 3", robust.Intercept, plain.Intercept)
	}
}

func TestSingularSystemsAreRejected(t *testing.T) {
	t.Parallel()
	d := NewDesign([][]float64{{0, 1, 2, 3}, {0, 2, 4, 6}}, []float64{0, 1, 2, 3}, nil, 0)
	for name, g := range map[string]*Gram{"collinear": whole(d), "no rows": NewGram(2)} {
		if _, err := g.Solve(0); !errors.Is(err, ErrSingular) {
			t.Errorf("%s: Solve = %v, want ErrSingular", name, err)
		}
		if _, err := g.Regress(0); !errors.Is(err, ErrSingular) {
			t.Errorf("%s: Regress = %v, want ErrSingular", name, err)
		}
	}
}

func TestDualFormPredictsLikeRegression(t *testing.T) {
	t.Parallel()
	rows := [][]float64{{1, 2, 0}, {0, 1, 1}, {2, 0, 1}, {1, 1, 1}, {3, 1, 2}}
	x := []float64{1, 3, 2}
	var got float64
	for i, w := range NewDual(rows, 1e-9).Weights(x) {
		got += w * (2*rows[i][0] - rows[i][1] + 5*rows[i][2])
	}
	if want := 2*x[0] - x[1] + 5*x[2]; math.Abs(got-want) > 1e-5 {
		t.Errorf("prediction = %v, want %v", got, want)
	}
	for _, w := range NewDual([][]float64{{0, 0}, {0, 0}}, 0.1).Weights([]float64{1, 1}) {
		if w != 0 {
			t.Errorf("rows of zeros have the weight %v, want 0", w)
		}
	}
}
