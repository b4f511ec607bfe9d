package load

import (
	"testing"
	"time"

	"foreshadow/forecast"
)

// A load without rhythm that has been higher for some hours may stay there, or go back: the interval holds both. One with a
// rhythm goes on with it, and a burst two days ago does not widen its interval.
func TestWander(t *testing.T) {
	t.Parallel()
	dayAhead := func(values []float64) forecast.Point {
		t.Helper()
		r, err := Forecast(forecast.Series{Step: time.Hour, Values: values}, 24, Options{})
		if err != nil {
			t.Fatal(err)
		}
		return r.Points[23]
	}

	values := make([]float64, 28*24)
	for i := range values {
		values[i] = 50 + wobble(i)
		if i >= len(values)-4 {
			values[i] = 62
		}
	}

	if p := dayAhead(values); p.Lo > 50 || p.Hi < 62 {
		t.Errorf("after four hours at 62 instead of 50: %+v", p)
	}
	values = busy()
	calm := dayAhead(values)
	for i := len(values) - 60; i < len(values)-54; i++ {
		values[i] *= 1.5
	}
	if p := dayAhead(values); p.Hi > 1.1*calm.Hi {
		t.Errorf("after a burst: %+v, without it: %+v", p, calm)
	}
}
