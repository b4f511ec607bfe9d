package load

import (
	"testing"
	"time"

	"foreshadow/forecast"
)

// A load without a season may stay at its new level or return, so the interval covers both.
func TestRecentShiftWidensOnlyNonseasonalIntervals(t *testing.T) {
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
		t.Errorf("after four hours at 62 instead of 50: %+v, want an interval that covers both", p)
	}
	values = busy()
	calm := dayAhead(values)
	for i := len(values) - 60; i < len(values)-54; i++ {
		values[i] *= 1.5
	}
	if p := dayAhead(values); p.Hi > 1.1*calm.Hi {
		t.Errorf("after a burst: %+v, without it: %+v, want an upper bound at most 10%% higher", p, calm)
	}
}
