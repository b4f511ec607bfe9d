package ols

import (
	"fmt"

	"github.com/sajari/regression"
	"gonum.org/v1/gonum/mat"
)

// Regress solves the same problem as Solve, using sajari/regression. That library builds a rows-by-rows matrix and
// supports neither weights nor ridge, so it receives 2p rows with the same normal equations: the Cholesky factor of the
// centered moments and its negation, which makes the intercept zero. The cost grows with p squared rather than with the
// rows. Use it for final coefficients with few regressors.
func (g *Gram) Regress(ridge float64) (Fit, error) {
	if g.p == 0 || !(g.weight() > 0) {
		return Fit{}, ErrSingular
	}
	p := g.p
	sxx, sxy, xbar, ybar := g.centered(ridge)
	var chol mat.Cholesky
	if !chol.Factorize(sxx) || chol.Cond() > 1e14 {
		return Fit{}, ErrSingular
	}

	var upper mat.TriDense
	chol.UTo(&upper)
	z := mat.NewVecDense(p, nil)
	if err := z.SolveVec(upper.T(), mat.NewVecDense(p, sxy)); err != nil {
		return Fit{}, ErrSingular
	}

	r := new(regression.Regression)
	r.SetObserved("y")
	for range 2 - min(p-1, 1) { // the library needs more than two rows
		for i := range p {
			row, mirror := make([]float64, p), make([]float64, p)
			for j := i; j < p; j++ {
				row[j] = upper.At(i, j)
				mirror[j] = -row[j]
			}
			r.Train(regression.DataPoint(z.AtVec(i), row), regression.DataPoint(-z.AtVec(i), mirror))
		}
	}

	if err := r.Run(); err != nil {
		return Fit{}, fmt.Errorf("run the regression: %w", err)
	}
	return newFit(r.GetCoeffs()[1:], xbar, ybar)
}
