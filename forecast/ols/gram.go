// Package ols is least squares as the forecast models need it: weighted, with ridge and Huber's weights, on any number
// of rows in little memory. The models in forecast/load call it; it knows nothing of series or time.
package ols

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
)

// Design is a regression problem, by columns. Its first k rows are the problem as it stood earlier.
type Design struct {
	columns [][]float64 // the regressors, a constant of 1, the target
	lagged  []bool      // the column is the one before it, a row later
	weights []float64   // zero for rows that are left out
	growth  float64     // of the weight from one row to the next
}

// NewDesign makes a problem of finite columns of equal length, which it does not copy. Rows marked as missing are left
// out; missing may be nil. Weights halve every halfLife rows back from the last; 0 weighs all alike.
//
// Lags are cheap: a regressor that is a slice of the same array as the one before it, and starts one element earlier,
// gets most of its sums of products from that one.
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

// Count is how many of the first rows are not left out.
func (d *Design) Count(rows int) int {
	return floats.Count(func(w float64) bool { return w > 0 }, d.weights[:rows])
}

// Gram holds the weighted sums of products of regressors, constant and target: all that least squares needs of the
// rows. Only the upper triangle is kept.
type Gram struct {
	p int
	a []float64
}

// NewGram is the Gram matrix of no rows.
func NewGram(p int) *Gram {
	return &Gram{p: p, a: make([]float64, (p+2)*(p+2))}
}

// shortRun is the number of rows between two gaps up to which adding them singly is cheaper than sharing sums.
const shortRun = 8

// Add takes rows from up to but not including to of the design into the sums.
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

// products sets sums to the Gram matrix of len(weighted) rows, none of them left out, and overwrites weighted. The sum
// for two lagged columns has the same terms as that for the two columns before them, but for the first and the last.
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

// addRows takes single rows of the design into the sums, with the given weights. It adds four at a time, which reads
// and writes each sum a quarter as often.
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

// weight is the sum of all weights.
func (g *Gram) weight() float64 { return g.at(g.p, g.p) }
