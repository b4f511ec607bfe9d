package measurements

import (
	"slices"
	"time"
)

// dailyCache holds the values of the series with a step of one day, by ID, so that a forecast run need not read their
// whole past again. Each table has about ten of them, and most rarely change.
type dailyCache map[string][]span

// span is a value for the days from first to last, counted from the Unix epoch.
type span struct {
	first, last int32
	value       float64
}

// dropFrom removes the values of the day of a time, and of all later days.
func (c dailyCache) dropFrom(at time.Time) {
	from := int32(at.Truncate(day).Unix() / int64(day.Seconds()))
	for id, spans := range c {
		spans = slices.DeleteFunc(spans, func(s span) bool { return s.first >= from })
		if n := len(spans); n > 0 {
			spans[n-1].last = min(spans[n-1].last, from-1)
		}
		c[id] = spans
	}
}

// add appends the value of a later day.
func (c dailyCache) add(id string, at int32, value float64) {
	spans := c[id]
	if n := len(spans); n > 0 && spans[n-1].last == at-1 && spans[n-1].value == value {
		spans[n-1].last = at
		return
	}
	c[id] = append(spans, span{at, at, value})
}

// takeOldestWrite returns a time before which no sample has been stored since the last call.
func (j *Journal) takeOldestWrite() time.Time {
	j.mu.Lock()
	defer j.mu.Unlock()

	oldest := j.oldestWrite
	j.oldestWrite = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
	return oldest
}
