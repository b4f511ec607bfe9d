package predict

import (
	"slices"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
)

// trendDays is the length of the history from which findings measure trends.
const trendDays = 30

// Readings holds about one reading a day, by series. It gives a survey what the agent has in its stored series.
type Readings map[string][]forecast.Reading

// add appends a reading, and returns those of its series. It replaces the last one if that followed its predecessor
// within a day, so frequent surveys do not lengthen the history.
func (h Readings) add(id string, at time.Time, value float64) limits.Usage {
	u := h[id]
	if n := len(u); n > 1 && u[n-1].At.Sub(u[n-2].At) < 20*time.Hour {
		u = u[:n-1]
	}
	h[id] = append(slices.Clip(u), forecast.Reading{At: at, Value: value})
	return h[id]
}

// expire removes old readings. It keeps those of a monthly survey.
func (h Readings) expire(now time.Time) {
	for id, u := range h {
		if h[id] = limits.Usage(u).Between(now.AddDate(0, 0, -trendDays-2), now); len(h[id]) == 0 {
			delete(h, id)
		}
	}
}
