package condition

import "time"

// RunsToHold is the number of consecutive counted evaluations in which a condition must hold before the policy acts.
const RunsToHold = 3

// clearShare is the hysteresis: the date must recede this fraction beyond the horizon before the policy can fire again.
const clearShare = 0.2

// Debouncer tracks a condition across evaluations, for both policies and backtests. The zero value is the initial state.
type Debouncer struct {
	Runs  int  `json:"runs"`  // consecutive evaluations in which the condition held
	Fired bool `json:"fired"` // has fired and not cleared since
}

// Next applies a finding and reports whether the policy fires. Failed evaluations are not passed to it.
func (h *Debouncer) Next(c Condition, f Finding) (fires bool) {
	switch {
	case c.Holds(f):
		h.Runs++
		fires = h.Runs >= RunsToHold && !h.Fired
		h.Fired = h.Fired || fires
	case f.Median.IsZero() || f.Median.Sub(f.At) > c.Clear():
		*h = Debouncer{}
	default:
		h.Runs = 0
	}
	return fires
}

// Clear returns how far ahead the date must be for the condition to clear.
func (c Condition) Clear() time.Duration { return time.Duration((1 + clearShare) * float64(c.Within)) }
