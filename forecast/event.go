package forecast

import "time"

// Event is a known cause of a changed load, such as a sale, a batch or a deployment. Events of one name have the same
// effect.
type Event struct {
	Name  string
	From  time.Time
	To    time.Time     // exclusive end; zero for a permanent change, such as a deployment
	Every time.Duration // recurrence interval; 0 for a single event
}

// Covers reports whether a time lies within the event.
func (e Event) Covers(at time.Time) bool {
	since := at.Sub(e.From)
	switch {
	case since < 0:
		return false
	case e.To.IsZero():
		return true
	case e.Every > 0:
		since %= e.Every
	}
	return since < e.To.Sub(e.From)
}
