// Package hazard forecasts how likely each table's schema is to change soon. A logistic regression trained on the
// histories of other applications (prior.go) is adjusted to the schema's own history at each forecast.
package hazard

import (
	"math"
	"slices"
	"strings"
)

// window is the time span of the regression in days.
const window = 90.0

// Model is a regression with the scale of its features and how much coefficients differ between schemas.
type Model struct {
	mean, scale [features]float64
	prior       coefficients
	spread      [size]float64 // standard deviations between schemas
}

// standard returns a table's features on the model's scale, after a 1 for the intercept.
func (m *Model) standard(l *tableHistory, at float64, a activity) [size]float64 {
	out := [size]float64{1}
	for i, v := range l.featuresAt(at, a) {
		out[i+1] = (v - m.mean[i]) / m.scale[i]
	}
	return out
}

// The spacing of the training origins and the half-life of their weights, in days.
const (
	every  = 45.0
	recent = 1500.0
)

// examples returns the tables at earlier days whose outcome is known. Their windows overlap, so each is weighted down
// accordingly.
func (m *Model) examples(h *history, until float64) []example {
	var out []example
	for at := until - window; at > 0; at -= every {
		a := h.activityAt(at)
		weight := every / window * math.Exp2((at-until)/recent)
		for i := range h.tables {
			if l := &h.tables[i]; l.alive(at) {
				out = append(out, example{m.standard(l, at, a), l.changed(at, window), weight})
			}
		}
	}
	return out
}

// chances adjusts the coefficients to the schema's history before a day, and returns each existing table's probability
// of a change within the window.
func (m *Model) chances(h *history, at float64) map[string]float64 {
	var precision [size]float64
	for i, s := range m.spread {
		precision[i] = 1 / (s * s)
	}
	c, a := fit(m.prior, precision, m.examples(h, at)), h.activityAt(at)
	out := map[string]float64{}
	for i := range h.tables {
		if l := &h.tables[i]; l.alive(at) {
			x := m.standard(l, at, a)
			out[l.name] = c.chance(&x)
		}
	}
	return out
}

// shape is the Weibull shape of the time to the next change. It is below 1 because changes come in bursts.
const shape = 0.85

// chanceWithin converts a probability from the window to another number of days.
func chanceWithin(p, days, shape float64) float64 {
	return 1 - math.Pow(1-p, math.Pow(days/window, shape))
}

// daysUntil returns after how many days the probability reaches q.
func daysUntil(p, q float64) float64 {
	return window * math.Pow(math.Log1p(-q)/math.Log1p(-p), 1/shape)
}

// life returns the history of a known table.
func (h *history) life(name string) *tableHistory {
	compare := func(l tableHistory, name string) int { return strings.Compare(l.name, name) }
	i, _ := slices.BinarySearchFunc(h.tables, name, compare)
	return &h.tables[i]
}
