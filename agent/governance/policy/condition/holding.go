package condition

import "time"

// RunsToHold is in how many daily runs in a row a condition must hold before the policy acts.
const RunsToHold = 3

// clearShare is the share of the horizon by which the date must have moved beyond it before the policy may act again.
const clearShare = 0.2

// Holding follows a condition from run to run. The backtest uses it too, so both mean the same by "fires". Its zero
// value is that of a new policy.
type Holding struct {
	Runs  int  `json:"runs"`  // in a row in which the condition held
	Fired bool `json:"fired"` // and was not clear since
}

// Next takes a run's finding and says whether the policy fires by it. Runs without a finding are left out.
func (h *Holding) Next(c Condition, f Finding) (fires bool) {
	switch {
	case c.Holds(f):
		h.Runs++
		fires = h.Runs >= RunsToHold && !h.Fired
		h.Fired = h.Fired || fires
	case f.Median.IsZero() || f.Median.Sub(f.At) > c.Clear():
		*h = Holding{}
	default:
		h.Runs = 0
	}
	return fires
}

// Clear is how far ahead the date must be for the condition to be over.
func (c Condition) Clear() time.Duration { return time.Duration((1 + clearShare) * float64(c.Within)) }
