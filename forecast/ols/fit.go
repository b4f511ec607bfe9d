package ols

import (
	"errors"
	"math"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"foreshadow/forecast"
)

// ErrSingular means that the coefficients are not determined: there are too few rows, or the columns are collinear.
var ErrSingular = errors.New("regressors are collinear or too few rows")

// Fit is a fitted line: Intercept + Slopes . x.
type Fit struct {
	Intercept float64
	Slopes    []float64
}

// centered returns the moments about the weighted means, with ridge times the sum of weights added to the diagonal.
func (g *Gram) centered(ridge float64) (sxx *mat.SymDense, sxy, xbar []float64, ybar float64) {
	p, w := g.p, g.weight()
	data := make([]float64, p*p)
	sxy, xbar = make([]float64, p), make([]float64, p)
	ybar = g.at(p, p+1) / w
	for i := range p {
		xbar[i] = g.at(i, p) / w
		sxy[i] = g.at(i, p+1) - w*xbar[i]*ybar
	}
	for i := range p {
		for j := i; j < p; j++ {
			data[i*p+j] = g.at(i, j) - w*xbar[i]*xbar[j]
		}
		data[i*p+i] += ridge * w
	}
	return mat.NewSymDense(p, data), sxy, xbar, ybar
}

// Solve computes ridge least squares with an unpenalized intercept, by Cholesky decomposition. ridge is relative to the
// sum of weights.
func (g *Gram) Solve(ridge float64) (Fit, error) {
	if g.p == 0 || !(g.weight() > 0) {
		return Fit{}, ErrSingular
	}
	sxx, slopes, xbar, ybar := g.centered(ridge)
	if !solve(sxx.RawSymmetric().Data, slopes) {
		return Fit{}, ErrSingular
	}
	return newFit(slopes, xbar, ybar)
}

// solve overwrites b with the solution of a x = b by Cholesky decomposition, and reports false if a is singular. a
// holds the upper triangle in row order and is overwritten. Unlike gonum's Cholesky, it skips the costly condition
// estimate and only checks for a vanishing pivot.
func solve(a, b []float64) bool {
	p := len(b)
	for i := range p {
		row := a[i*p+i : (i+1)*p]
		before := row[0]
		for k := range i {
			above := a[k*p+i : (k+1)*p]
			floats.AddScaled(row, -above[0], above)
			b[i] -= above[0] * b[k]
		}
		if !(row[0] > 1e-14*before) {
			return false
		}
		pivot := math.Sqrt(row[0])
		floats.Scale(1/pivot, row)
		b[i] /= pivot
	}
	for i := p - 1; i >= 0; i-- {
		row := a[i*p+i : (i+1)*p]
		b[i] = (b[i] - floats.Dot(row[1:], b[i+1:])) / row[0]
	}
	return true
}

func newFit(slopes, xbar []float64, ybar float64) (Fit, error) {
	f := Fit{Intercept: ybar - floats.Dot(slopes, xbar), Slopes: slopes}
	if floats.HasNaN(slopes) || math.IsNaN(f.Intercept) || math.IsInf(f.Intercept, 0) {
		return Fit{}, ErrSingular
	}
	return f, nil
}

// Huber configures the down-weighting of outliers (Huber, 1964).
type Huber struct {
	K      float64 // residuals beyond K robust standard deviations lose weight
	Passes int     // reweighting passes
	Ridge  float64
}

// Fit computes a robust fit of the design's first rows. base must be the Gram matrix of those rows. start, if given,
// provides the initial weights. Each pass updates only the down-weighted rows, so it costs little more than computing
// the residuals.
func (h Huber) Fit(d *Design, rows int, base *Gram, start *Fit) (Fit, error) {
	var fit Fit
	var err error
	if start == nil {
		if fit, err = base.Solve(h.Ridge); err != nil {
			return Fit{}, err
		}
	} else {
		fit = *start
	}

	g := NewGram(base.p)
	residuals, spread := make([]float64, rows), make([]float64, 0, rows)
	var far []int
	var lost []float64
	for range h.Passes {
		d.residuals(fit, residuals)
		spread, far, lost = spread[:0], far[:0], lost[:0]
		for i, r := range residuals {
			if d.weights[i] > 0 {
				spread = append(spread, math.Abs(r))
			}
		}

		limit := h.K * 1.4826 * forecast.Nth(spread, len(spread)/2)
		if !(limit > 0) {
			break
		}
		for i, r := range residuals {
			if r = math.Abs(r); r > limit && d.weights[i] > 0 {
				far, lost = append(far, i), append(lost, d.weights[i]*(limit/r-1))
			}
		}

		copy(g.a, base.a)
		g.addRows(d, far, lost)
		next, err := g.Solve(h.Ridge)
		if err != nil {
			break
		}
		fit = next
	}
	return fit, nil
}

// residuals fills out with the residuals of the first rows.
func (d *Design) residuals(f Fit, out []float64) {
	copy(out, d.columns[len(d.columns)-1])
	floats.AddConst(-f.Intercept, out)
	for j, slope := range f.Slopes {
		floats.AddScaled(out, -slope, d.columns[j][:len(out)])
	}
}
