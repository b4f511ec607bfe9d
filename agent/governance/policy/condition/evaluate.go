package condition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
)

// Forecasts provides one database's forecasts.
type Forecasts interface {
	// Reach returns when a threshold will be reached according to the last run.
	Reach(ctx context.Context, t forecast.Threshold) (forecast.Prospect, error)
	// Past returns what Reach would have returned at the start of each day from since on, oldest first, limited to
	// crossings within ahead. The note qualifies the result.
	Past(ctx context.Context, t forecast.Threshold, ahead time.Duration, since time.Time) (days []forecast.Prospect,
		note string, err error)
}

// Verdict is the risk of one statement at a horizon, as in foreshadow.assess_ddl.
type Verdict struct {
	Verdict, Because string
	ChangesOn        time.Time // when the verdict changes to Becomes; zero if not forecast
	ChangesEarly     time.Time
	Becomes          string
}

// Options configures an Evaluator for one database.
type Options struct {
	Forecasts Forecasts
	Interval  time.Duration // time between forecast runs
	// Assess assesses each statement of a script at a horizon; 0 means now.
	Assess func(ctx context.Context, ddl string, horizon time.Duration) ([]Verdict, error)
	// Flips returns when statements change plans on an instance with fidelity = plan, and the end of that instance's
	// horizon.
	Flips func(ctx context.Context, instance string) (at []time.Time, until time.Time, err error)
}

// Finding is the result of evaluating a condition. The condition holds if Median is within its horizon.
type Finding struct {
	At     time.Time
	Object string    // first object to cross, such as public.events.id
	Value  string    // description for people
	Early  time.Time // 10th percentile; zero if not forecast
	Median time.Time // zero if not forecast
}

// Evaluator evaluates conditions for one database. It is safe for concurrent use.
type Evaluator struct{ o Options }

func New(o Options) *Evaluator {
	o.Interval = cmp.Or(max(o.Interval, 0), 15*time.Minute)
	return &Evaluator{o}
}

// staleRuns is the number of missed runs after which a forecast is stale.
const staleRuns = 3

// Evaluate evaluates a condition. If forecasts are missing or stale, the error wraps ErrNoData or ErrStale.
func (e *Evaluator) Evaluate(ctx context.Context, c Condition, now time.Time) (Finding, error) {
	switch c.Kind {
	case kindRisk:
		return e.risk(ctx, c, now)
	case kindPlanChanges:
		return e.planChanges(ctx, c, now)
	}

	t, err := c.threshold()
	if err != nil {
		return Finding{}, err
	}
	p, err := e.o.Forecasts.Reach(ctx, t)
	if err != nil {
		return Finding{}, c.explain(err)
	}

	if err := e.checkFresh(p, now); err != nil {
		return Finding{}, err
	}
	p.At = now
	f, err := c.judge(t, p)
	if err == nil && c.Value == "disk" && f.Object == "host" {
		f.Value += e.tables(ctx)
	}
	return f, err
}

func (e *Evaluator) checkFresh(p forecast.Prospect, now time.Time) error {
	if now.Sub(p.At) > staleRuns*e.o.Interval {
		return fmt.Errorf("%w: the last run began at %s", ErrStale, p.At.UTC().Format(time.DateTime+" MST"))
	}
	return nil
}

// tables describes how much of the disk holds table data. The rest may be retained WAL, which a larger instance would
// not fix.
func (e *Evaluator) tables(ctx context.Context) string {
	p, err := e.o.Forecasts.Reach(ctx, forecast.Threshold{Series: bytesOf(all), Max: 1})
	if err != nil || len(p.Limits) == 0 {
		return ""
	}
	return "; tables and indexes hold " + amount(p.Limits[0].Current, "bytes")
}

// explain rewords an unknown-series error in terms of the condition.
func (c Condition) explain(err error) error {
	if c.Kind == kindVolume && sqlerr.Code(err) == sqlerr.UndefinedObject {
		return sqlerr.New(sqlerr.UndefinedTable, "table %q has no forecast", c.Object).
			WithHint("Use the schema-qualified name, as in foreshadow.volume_forecast.")
	}
	if c.Kind == kindLoad && sqlerr.Code(err) == sqlerr.UndefinedObject && c.isGlobal() {
		return fmt.Errorf("%w: %s has not been measured yet, which takes a few minutes after an agent first starts; "+
			"host series also need an agent on that host", ErrNoData, c.Measure)
	}
	return wrapNoData(err)
}

// wrapNoData wraps ErrNoData around the error for forecasts that do not exist yet.
func wrapNoData(err error) error {
	if sqlerr.Code(err) == sqlerr.ObjectNotInState {
		return fmt.Errorf("%w: %w", ErrNoData, err)
	}
	return err
}

// judge reduces a prospect to the earliest dates among its objects.
func (c Condition) judge(t forecast.Threshold, p forecast.Prospect) (Finding, error) {
	f := Finding{At: p.At}
	if len(p.Limits) == 0 {
		f.Value = "less than half of the capacity is used"
		return f, c.checkCoverage(t, p)
	}
	median := slices.MinFunc(p.Limits, func(a, b forecast.Limit) int { return forecast.CompareDates(a.P50, b.P50) })
	early := slices.MinFunc(p.Limits, func(a, b forecast.Limit) int { return forecast.CompareDates(a.P10, b.P10) })
	f.Early, f.Median = early.P10, median.P50
	if c.Holds(f) {
		f.Object, f.Value = median.Object, describeLimit(median)
		return f, nil
	}
	f.Object, f.Value = early.Object, describeLimit(early)
	return f, c.checkCoverage(t, p)
}

// Holds reports whether the median date is within the condition's horizon.
func (c Condition) Holds(f Finding) bool { return !f.Median.IsZero() && f.Median.Sub(f.At) <= c.Within }

// checkCoverage fails if the data is insufficient to conclude that the condition is false.
func (c Condition) checkCoverage(t forecast.Threshold, p forecast.Prospect) error {
	switch {
	case len(p.Unknown) > 0:
		return fmt.Errorf("%w: a forecast needs 14 days of history of %s", ErrNoData, strings.Join(p.Unknown, ", "))
	case len(p.Limits) == 0 && !slices.Contains(forecast.ColumnLimits, t.Kind):
		return fmt.Errorf("%w: no limit of kind %s was found", ErrNoData, t.Kind)
	case p.At.Add(c.Within).After(p.Until):
		return errBeyondHorizon(p)
	}
	return nil
}

// errBeyondHorizon returns the error for a horizon longer than the forecasts.
func errBeyondHorizon(p forecast.Prospect) error {
	return fmt.Errorf("%w: forecasts end on %s; ALTER PREDICTIVE MODEL can set a longer limit_horizon", ErrNoData,
		p.Until.Format(time.DateOnly))
}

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

	var unknown error // matters only if no other statement meets the condition
	for range verdicts {
		found, err := e.o.Assess(ctx, c.Object, from.Sub(now))
		if err != nil {
			return f, wrapNoData(err)
		}

		var next time.Time
		for _, v := range found {
			if v.Verdict == "unknown" {
				unknown = fmt.Errorf("the schema change cannot be assessed: %s", v.Because)
			}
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

	if unknown != nil && !c.Holds(f) {
		return f, unknown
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
