package condition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"foreshadow/forecast"
)

const (
	Right      = "right"
	Early      = "early"    // the event came after the horizon, but the warning was still useful
	TooLate    = "too late" // the event had already happened
	FalseAlarm = "false alarm"
	Undecided  = "not decided yet"
)

// Firing is a day on which a policy would have acted. It is right if the event occurred within the condition's horizon,
// and early if it occurred within 1.5 times the horizon. WarningDays is the time from At to Reached, the day of the
// event.
type Firing struct {
	At          time.Time `json:"at"`
	Object      string    `json:"object,omitempty"`
	Outcome     string    `json:"outcome"`
	Reached     time.Time `json:"reached,omitzero"`
	WarningDays *int      `json:"days_of_warning,omitempty"`
}

const testedDays = 90

// Backtest returns the days among the last 90 on which a policy would have acted, using only the data known on each
// day, and whether it was right. The note, if any, explains an empty or limited result.
func (e *Evaluator) Backtest(ctx context.Context, c Condition, now time.Time) (fired []Firing, note string, err error) {
	switch c.Kind {
	case kindRisk:
		return nil, "how risky the change was on past days is not recorded", nil
	case kindPlanChanges:
		return nil, "which plans were expected on past days is not recorded", nil
	}

	if c.Within < RunsToHold*day {
		return nil, "the backtest works in days, which is too coarse for such a short horizon", nil
	}
	t, err := c.threshold()
	if err != nil {
		return nil, "", err
	}

	days, note, err := e.o.Forecasts.Past(ctx, t, c.Clear(), now.AddDate(0, 0, -testedDays))
	if err != nil {
		if err = c.explain(err); errors.Is(err, ErrNoData) {
			return nil, "there is no forecast yet", nil
		}
		return nil, "", err
	}

	var holding Debouncer
	var first time.Time
	for i, p := range days {
		f, unknown := c.judge(t, p)
		if unknown != nil {
			continue
		}
		if first.IsZero() {
			first = f.At
		}
		if holding.Next(c, f) {
			fired = append(fired, c.outcome(f, days[i:]))
		}
	}

	switch {
	case first.IsZero():
		return nil, "the history is too short: a forecast needs 14 days", nil
	case first.After(now.AddDate(0, 0, 2-testedDays)) && note == "":
		note = fmt.Sprintf("tested from %s on, because there is too little history before", first.Format(time.DateOnly))
	}
	return fired, note, nil
}

// outcome scores a finding against the following days.
func (c Condition) outcome(f Finding, days []forecast.Prospect) Firing {
	out := Firing{At: f.At, Object: f.Object, Outcome: Undecided}
	if !f.Median.After(f.At) {
		out.Outcome, out.Reached, out.WarningDays = TooLate, f.Median, new(int)
		return out
	}
	foreseen, _ := limitOf(days[0], f.Object)
	for _, p := range days {
		if p.At.Sub(f.At) > c.Within*3/2 {
			out.Outcome = FalseAlarm
			return out
		}
		if l, known := limitOf(p, f.Object); known && reached(foreseen, l.Current) {
			warning := int(p.At.Sub(f.At) / day)
			out.Outcome, out.Reached, out.WarningDays = Right, p.At, &warning
			if p.At.Sub(f.At) > c.Within {
				out.Outcome = Early
			}
			return out
		}
	}
	return out
}

func limitOf(p forecast.Prospect, object string) (forecast.Limit, bool) {
	if i := slices.IndexFunc(p.Limits, func(l forecast.Limit) bool { return l.Object == object }); i >= 0 {
		return p.Limits[i], true
	}
	return forecast.Limit{}, false
}

// reached reports whether an amount has reached a limit. The limit of a key or column can be below its current value.
func reached(l forecast.Limit, now float64) bool {
	if l.Kind != "" && l.Current > l.Max {
		return now <= l.Max
	}
	return now >= l.Max
}
