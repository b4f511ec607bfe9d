package hazard

import (
	"math"

	"gonum.org/v1/gonum/mat"
)

// size is the number of coefficients: the intercept and the features.
const size = features + 1

// coefficients are for standardized features, with the intercept first.
type coefficients [size]float64

// example is a table at an earlier day with its outcome.
type example struct {
	x      [size]float64 // standardized, with a leading 1
	y      bool
	weight float64
}

func (c *coefficients) chance(x *[size]float64) float64 {
	z := 0.0
	for i, v := range x {
		z += c[i] * v
	}
	return 1 / (1 + math.Exp(-z))
}

// fit returns the most probable coefficients given the examples and a normal prior, by Newton's method. Without
// informative examples it returns the prior.
func fit(prior coefficients, precision [size]float64, examples []example) coefficients {
	c := prior
	best := loss(&c, &prior, &precision, examples)
	for i, improved := 0, true; i < 50 && improved; i++ {
		step, ok := newton(&c, &prior, &precision, examples)
		improved = false
		for scale := 1.0; ok && !improved && scale > 1e-4; scale /= 2 {
			next := c
			for j := range next {
				next[j] -= scale * step[j]
			}
			if l := loss(&next, &prior, &precision, examples); l < best-1e-9 {
				c, best, improved = next, l, true
			}
		}
	}
	return c
}

func loss(c, prior *coefficients, precision *[size]float64, examples []example) float64 {
	sum := 0.0
	for i := range c {
		sum += precision[i] * (c[i] - prior[i]) * (c[i] - prior[i]) / 2
	}
	for i := range examples {
		p := c.chance(&examples[i].x)
		if !examples[i].y {
			p = 1 - p
		}
		sum -= examples[i].weight * math.Log(max(p, 1e-12))
	}
	return sum
}

// newton returns the step to subtract.
func newton(c, prior *coefficients, precision *[size]float64, examples []example) ([]float64, bool) {
	gradient := mat.NewVecDense(size, nil)
	hessian := mat.NewSymDense(size, nil)
	for i := range size {
		gradient.SetVec(i, precision[i]*(c[i]-prior[i]))
		hessian.SetSym(i, i, precision[i]+1e-9)
	}

	g, h := gradient.RawVector().Data, hessian.RawSymmetric()
	for k := range examples {
		e := &examples[k]
		p := c.chance(&e.x)
		d, v := e.weight*p, e.weight*p*(1-p)
		if e.y {
			d -= e.weight
		}
		for i := range size {
			g[i] += d * e.x[i]
			for j := i; j < size; j++ {
				h.Data[i*h.Stride+j] += v * e.x[i] * e.x[j]
			}
		}
	}

	var chol mat.Cholesky
	step := mat.NewVecDense(size, nil)
	ok := chol.Factorize(hessian) && chol.SolveVecTo(step, gradient) == nil
	return step.RawVector().Data, ok
}
