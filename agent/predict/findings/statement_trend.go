package findings

import (
	"math"
	"strconv"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
)

// dailyCost is the cost per call between two readings of a statement's counters.
type dailyCost struct {
	At                    time.Time
	Blocks, Rows, Seconds float64
}

// readTrend replaces the averages since the last reset with those of the last day with calls, if that is known.
func (s *busyStatement) readTrend(f *finder) {
	if f.Track == nil {
		return
	}
	track := func(m series.Measure, perCall float64) limits.Usage {
		return f.Track(m.Of(strconv.FormatInt(s.QueryID, 10)), f.At, math.Round(perCall*s.Calls))
	}
	calls, blocks := track(series.LoadCalls, 1), track(series.LoadBlocks, s.Blocks)
	rows, ms := track(series.LoadRows, s.Rows), track(series.LoadTimeMS, 1000*s.Seconds)
	if len(blocks) != len(calls) || len(rows) != len(calls) || len(ms) != len(calls) { // an import can lack a series
		return
	}

	// After a daily reset, the counters can be higher than before. The agent's series have no resets.
	resets := f.Track("statement_reset:"+strconv.FormatInt(s.QueryID, 10), f.At, s.ResetAt)
	for i := 1; i < len(calls); i++ {
		wasReset := calls[i].Value < calls[i-1].Value || blocks[i].Value < blocks[i-1].Value || ms[i].Value < ms[i-1].Value
		wasReset = wasReset || len(resets) == len(calls) && resets[i].Value > resets[i-1].Value
		gain := func(u limits.Usage) float64 {
			if wasReset {
				return u[i].Value
			}
			return u[i].Value - u[i-1].Value
		}
		if n := gain(calls); n >= 0.5 {
			s.Blocks = gain(blocks) / n
			s.Rows = gain(rows) / n
			s.Seconds = gain(ms) / n / 1000
			s.Rate = n / max(1, f.At.Sub(calls[i-1].At).Seconds())
			s.Days = append(s.Days, dailyCost{calls[i].At, s.Blocks, s.Rows, s.Seconds})
		}
	}
}

// rising returns a cost's readings if it has risen in both halves of the history, and otherwise nil.
func (s *busyStatement) rising(cost func(dailyCost) float64) (u limits.Usage) {
	const least = 1.02
	for _, d := range s.Days {
		u = append(u, forecast.Reading{At: d.At, Value: cost(d)})
	}
	if n := len(u); n < 3 || u[n/2].Value <= least*u[0].Value || u[n-1].Value <= least*u[n/2].Value {
		return nil
	}
	return u
}

// hasDoubled reports whether a call reads twice the blocks that it ever did in the first half of the history.
func (s *busyStatement) hasDoubled() bool {
	for _, d := range s.Days[:len(s.Days)/2] {
		if s.Blocks < 2*d.Blocks {
			return false
		}
	}
	return len(s.Days) > 1
}

// tableGrowth forecasts when a table has grown by a factor.
func (f *finder) tableGrowth(table string, factor float64) forecast.Limit {
	if f.Reach == nil {
		return forecast.Limit{}
	}
	rows := f.Reach(series.VolumeRows, table, 1).Current // the forecast's count can differ from the planner's
	return f.Reach(series.VolumeRows, table, factor*max(rows, 1))
}

// dateAs gives a subject the dates of a limit. A distant early date is left out, because it would make a present
// problem look harmless. Mere information is never due.
func (f *finder) dateAs(s *subject, reached forecast.Limit) {
	s.Limit.P50 = reached.P50
	s.Limit.P90 = reached.P90
	s.Limit.Basis = reached.Basis
	if s.severity != Info && f.within(reached.P10, 180*day) {
		s.Limit.P10 = reached.P10
	}
}
