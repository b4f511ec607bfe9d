package condition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"foreshadow/forecast"
)

// fails is the verdict for a change that the server would reject.
const fails = "fails"

var errUnsupported = errors.New("this agent cannot evaluate such conditions")

// risk finds when a schema change reaches the condition's verdict or a worse one. An assessment reports only the next
// change of verdict, so the change is reassessed at each intermediate one.
func (e *Evaluator) risk(ctx context.Context, c Condition, now time.Time) (Finding, error) {
	f, from := Finding{At: now}, now
	if e.o.Assess == nil {
		return f, errUnsupported
	}
	p, err := e.o.Forecasts.Reach(ctx, forecast.Threshold{Kind: "disk"}) // only to check the age of the last run
	if err == nil {
		err = e.checkFresh(p, now)
	}
	if err != nil {
		return f, wrapNoData(err)
	}
	for range verdicts {
		found, err := e.o.Assess(ctx, c.Object, from.Sub(now))
		if err != nil {
			return f, wrapNoData(err)
		}
		var next time.Time
		for _, v := range found {
			switch {
			case v.Verdict == fails:
				return f, fmt.Errorf("the schema change no longer runs: %s", v.Because)
			case c.met(v.Verdict):
				f.Early, f.Median, f.Value = from, from, v.Verdict+": "+v.Because
				return f, nil
			case c.met(v.Becomes) && forecast.CompareDates(v.ChangesOn, f.Median) < 0:
				f.Early, f.Median, f.Value = v.ChangesOn, v.ChangesOn, "now "+v.Verdict+", then "+v.Becomes
				if forecast.CompareDates(v.ChangesEarly, f.Early) < 0 {
					f.Early = v.ChangesEarly
				}
			case forecast.CompareDates(v.ChangesOn, next) < 0:
				next = v.ChangesOn
			}
		}
		if !f.Median.IsZero() || next.IsZero() {
			break
		}
		from = next
	}
	f.Value = cmp.Or(f.Value, "not "+c.Value+" as far as forecasts reach")
	if f.Median.IsZero() && now.Add(c.Within).After(p.Until) {
		return f, errBeyondHorizon(p)
	}
	return f, nil
}

// met reports whether a verdict is at least as severe as the condition's.
func (c Condition) met(verdict string) bool {
	return verdict != "" && slices.Index(verdicts, verdict) >= slices.Index(verdicts, c.Value)
}

// planChanges finds when more than the allowed number of statements have changed plans. Plans have no quantiles, so
// both dates are equal.
func (e *Evaluator) planChanges(ctx context.Context, c Condition, now time.Time) (Finding, error) {
	f := Finding{At: now, Object: c.Object}
	allowed, err := c.flips()
	if err != nil {
		return f, err
	}
	if e.o.Flips == nil {
		return f, errUnsupported
	}
	at, until, err := e.o.Flips(ctx, c.Object)
	if err != nil {
		return f, wrapNoData(err)
	}
	f.Value = fmt.Sprintf("%d statements get another plan by %s", len(at), until.Format(time.DateOnly))
	if len(at) > allowed {
		at = slices.SortedFunc(slices.Values(at), time.Time.Compare)
		f.Early, f.Median = at[allowed], at[allowed]
		return f, nil
	}
	if until.Before(now.Add(c.Within)) {
		return f, fmt.Errorf("%w: predictive instance %q looks ahead only until %s", ErrNoData, c.Object,
			until.Format(time.DateOnly))
	}
	return f, nil
}
