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

// add appends a sample. The object is empty for server-wide measures.
func (b *batch) add(m series.Measure, object string, value float64) {
	b.samples = append(b.samples, forecast.Sample{Series: m.Series(object), At: b.at, Value: value})
}

// addStatement appends a sample for a statement. text is empty until it is known.
func (b *batch) addStatement(m series.Measure, id, text string, value float64) {
	m.Text = text
	b.add(m, id, value)
}
