package sampler

import (
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// batch gathers the samples of one round.
type batch struct {
	at      time.Time
	samples []forecast.Sample
}

// add appends a value of an object; the object is empty for what is measured of the whole server.
func (b *batch) add(m series.Measure, object string, value float64) {
	b.samples = append(b.samples, forecast.Sample{Series: m.Series(object), At: b.at, Value: value})
}

// addStatement appends a value of a statement, described by its text, which is empty as long as it is not known.
func (b *batch) addStatement(m series.Measure, id, text string, value float64) {
	m.Text = text
	b.add(m, id, value)
}
