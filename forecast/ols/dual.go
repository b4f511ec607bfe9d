package ols

import (
	"slices"

	"gonum.org/v1/gonum/floats"
)

// Dual is ridge regression without intercept in its dual form, for fewer rows than regressors or many targets: a
// prediction is a weighted sum of the rows' targets, with weights that do not depend on them.
type Dual struct {
	rows   [][]float64
	matrix []float64 // inner products of the rows, plus the ridge
}

// NewDual takes the regressors of each row. ridge is relative to the mean square length of a row.
func NewDual(rows [][]float64, ridge float64) *Dual {
	n := len(rows)
	d := &Dual{rows, make([]float64, n*n)}
	var squares float64
	for i, a := range rows {
		for j, b := range rows[i:] {
			d.matrix[i*n+i+j] = floats.Dot(a, b)
		}
		squares += d.matrix[i*n+i] / float64(n)
	}
	for i := range rows {
		d.matrix[i*n+i] += ridge * squares
	}
	return d
}

// Weights returns the weights of the rows' targets in the prediction at x. They are zero if the system is singular.
func (d *Dual) Weights(x []float64) []float64 {
	out := make([]float64, len(d.rows))
	for i, row := range d.rows {
		out[i] = floats.Dot(row, x)
	}
	if !solve(slices.Clone(d.matrix), out) {
		clear(out)
	}
	return out
}
