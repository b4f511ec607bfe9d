// Package ols implements weighted, ridge and Huber least squares in memory that does not grow with the number of rows.
// The models in forecast/load use it.
package ols

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
)

// Design is a regression problem, stored by column. Its first k rows are the problem at an earlier origin.
type Design struct {
	columns [][]float64 // the regressors, a constant of 1, the target
	lagged  []bool      // the column is the previous one, delayed by a row
	weights []float64   // zero for excluded rows
	growth  float64     // weight ratio of consecutive rows
}

// NewDesign builds a problem from finite columns of equal length, which it does not copy. Rows marked as missing are
// excluded; missing may be nil. Weights halve every halfLife rows back from the last row; 0 means equal weights.
//
// Lags are cheap: a regressor that slices the same array as the previous one, starting one element earlier, reuses most
// of its sums of products.
func NewDesign(regressors [][]float64, target []float64, missing []bool, halfLife float64) *Design {
	n := len(target)
	d := &Design{
		columns: append(slices.Clip(regressors), slices.Repeat([]float64{1}, n), target),
		lagged:  make([]bool, len(regressors)+2),
		weights: make([]float64, n),
		growth:  1,
	}
	for j := 1; j < len(regressors) && n > 1; j++ {
		d.lagged[j] = &regressors[j][1] == &regressors[j-1][0]
	}
	if halfLife > 0 {
		d.growth = math.Exp2(1 / halfLife)
	}
	decay := 1 / d.growth
	for i, weight := n-1, 1.0; i >= 0; i, weight = i-1, weight*decay {
		if missing == nil || !missing[i] {
			d.weights[i] = weight
		}
	}
	return d
}

// Count returns how many of the first rows are not excluded.
func (d *Design) Count(rows int) int {
	return floats.Count(func(w float64) bool { return w > 0 }, d.weights[:rows])
}

// Gram holds the weighted sums of products of the regressors, the constant and the target, which are sufficient for
// least squares. Only the upper triangle is stored.
type Gram struct {
	p int
	a []float64
}

// NewGram returns a zero Gram matrix for p regressors.
func NewGram(p int) *Gram {
	return &Gram{p: p, a: make([]float64, (p+2)*(p+2))}
}

// shortRun is the longest run of rows for which adding them singly is cheaper than sharing sums.
const shortRun = 8

// Add adds the design's rows in [from, to).
func (g *Gram) Add(d *Design, from, to int) {
	sums, weighted := make([]float64, len(g.a)), make([]float64, to-from)
	var single []int
	var weights []float64
	for from < to {
		n := slices.Index(d.weights[from:to], 0)
		if n < 0 {
			n = to - from
		}
		if n > shortRun {
			d.products(sums, from, weighted[:n])
			floats.Add(g.a, sums)
		} else {
			for row := from; row < from+n; row++ {
				single, weights = append(single, row), append(weights, d.weights[row])
			}
		}
		from += n + 1
	}
	g.addRows(d, single, weights)
}

// products sets sums to the Gram matrix of len(weighted) rows, none of them excluded, and overwrites weighted. The sum
// for two lagged columns shares all terms except the first and last with that of the two preceding columns.
func (d *Design) products(sums []float64, first int, weighted []float64) {
	q, end := len(d.columns), first+len(weighted)
	for i, x := range d.columns {
		if d.lagged[i] {
			continue
		}
		floats.MulTo(weighted, d.weights[first:end], x[first:end])
		for j, y := range d.columns {
			if j >= i || d.lagged[j] {
				sums[min(i, j)*q+max(i, j)] = floats.Dot(weighted, y[first:end])
			}
		}
	}

	for i, x := range d.columns {
		if !d.lagged[i] {
			continue
		}
		enters, leaves := d.weights[first]*x[first], d.weights[end-1]*d.columns[i-1][end-1]
		for j := i; j < q; j++ {
			if d.lagged[j] {
				shared := sums[(i-1)*q+j-1] - leaves*d.columns[j-1][end-1]
				sums[i*q+j] = d.growth*shared + enters*d.columns[j][first]
			}
		}
	}
}

// addRows adds individual rows with the given weights. It processes four at a time to reduce memory traffic.
func (g *Gram) addRows(d *Design, rows []int, weights []float64) {
	q := len(d.columns)
	z := make([][4]float64, q)
	for from := 0; from < len(rows); from += 4 {
		var w [4]float64
		for k := range copy(w[:], weights[from:]) {
			row := rows[from+k]
			for j, x := range d.columns {
				z[j][k] = x[row]
			}
		}
		for i := range z {
			v0, v1, v2, v3 := w[0]*z[i][0], w[1]*z[i][1], w[2]*z[i][2], w[3]*z[i][3]
			rest := z[i:]
			sums := g.a[i*q+i:][:len(rest)]
			for j := range rest {
				x := &rest[j]
				sums[j] += v0*x[0] + v1*x[1] + v2*x[2] + v3*x[3]
			}
		}
	}
}

func (g *Gram) at(i, j int) float64 { return g.a[i*(g.p+2)+j] }

func (g *Gram) weight() float64 { return g.at(g.p, g.p) }
