package condition

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
)

// Forecasts is what agent/predict knows of one database.
type Forecasts interface {
	// Reach tells when a threshold is reached, by the last run.
	Reach(ctx context.Context, t forecast.Threshold) (forecast.Prospect, error)
	// Past tells the same of the beginning of each day since a time, oldest first, as far as it comes within a span of
	// time. The note says what else to know of the answer.
	Past(ctx context.Context, t forecast.Threshold, ahead time.Duration, since time.Time) (days []forecast.Prospect,
		note string, err error)
}

// Verdict is how the risk of one statement is judged at a horizon, as in foreshadow.assess_ddl.
type Verdict struct {
	Verdict, Because string
	ChangesOn        time.Time // when Becomes is the verdict instead; zero if that is not in sight
	ChangesEarly     time.Time
	Becomes          string
}

// Options has whom an Evaluator asks about one database.
type Options struct {
	Forecasts Forecasts
	Interval  time.Duration // at which forecasts are renewed
	// Assess judges each statement of a script so far ahead; 0 is now.
	Assess func(ctx context.Context, ddl string, horizon time.Duration) ([]Verdict, error)
	// Flips tells when statements get another plan on an instance made with fidelity = plan, which looks ahead until a
	// time.
	Flips func(ctx context.Context, instance string) (at []time.Time, until time.Time, err error)
}

// Finding is what a condition comes to at a time. It holds if Median lies within the condition's span of time.
type Finding struct {
	At     time.Time
	Object string    // that comes first, such as public.events.id
	Value  string    // in words
	Early  time.Time // one chance in ten that it comes sooner; zero if it is not in sight
	Median time.Time // zero if it is not in sight
}

// Evaluator judges the conditions of one database. Its methods may be called concurrently.
type Evaluator struct{ o Options }

// New makes an evaluator.
func New(o Options) *Evaluator {
	if o.Interval <= 0 {
		o.Interval = 15 * time.Minute
	}
	return &Evaluator{o}
}

// staleRuns is after how many missed runs a forecast is out of date.
const staleRuns = 3

// Evaluate judges a condition at a time. The error wraps ErrNoData or ErrStale if that is why it cannot be judged.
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
	if err := e.fresh(p, now); err != nil {
		return Finding{}, err
	}
	p.At = now
	f, err := c.judge(t, p)
	if err == nil && c.Value == "disk" && f.Object == "host" {
		f.Value += e.tables(ctx)
	}
	return f, err
}

// fresh fails if forecasts have not been renewed for long.
func (e *Evaluator) fresh(p forecast.Prospect, now time.Time) error {
	if now.Sub(p.At) > staleRuns*e.o.Interval {
		return fmt.Errorf("%w: the last run began at %s", ErrStale, p.At.UTC().Format(time.DateTime+" MST"))
	}
	return nil
}

// tables says how much of a disk is data: the rest may be retained log, which no larger instance cures.
func (e *Evaluator) tables(ctx context.Context) string {
	p, err := e.o.Forecasts.Reach(ctx, forecast.Threshold{Series: bytesOf(all), Max: 1})
	if err != nil || len(p.Limits) == 0 {
		return ""
	}
	return "; tables and indexes hold " + amount(p.Limits[0].Current, "bytes")
}

// explain words an error about names in terms of the condition.
func (c Condition) explain(err error) error {
	if c.Kind == kindVolume && sqlerr.Code(err) == sqlerr.UndefinedObject {
		return sqlerr.New(sqlerr.UndefinedTable, "table %q has no forecast", c.Object).
			WithHint("Write its name with its schema, as foreshadow.volume_forecast has it.")
	}
	if c.Kind == kindLoad && sqlerr.Code(err) == sqlerr.UndefinedObject && c.ofWhole() {
		return fmt.Errorf("%w: %s has not been measured yet, which takes some minutes after the first start of an agent, and "+
			"for a host an agent on it", ErrNoData, c.Measure)
	}
	return noneYet(err)
}

// noneYet marks the error of forecasts that were not made yet.
func noneYet(err error) error {
	if sqlerr.Code(err) == sqlerr.ObjectNotInState {
		return fmt.Errorf("%w: %w", ErrNoData, err)
	}
	return err
}

// judge reduces a prospect to its earliest dates: of several objects, whichever comes first counts.
func (c Condition) judge(t forecast.Threshold, p forecast.Prospect) (Finding, error) {
	f := Finding{At: p.At}
	if len(p.Limits) == 0 {
		f.Value = "less than half of the capacity is used"
		return f, c.certain(t, p)
	}
	median := slices.MinFunc(p.Limits, func(a, b forecast.Limit) int { return earlier(a.P50, b.P50) })
	early := slices.MinFunc(p.Limits, func(a, b forecast.Limit) int { return earlier(a.P10, b.P10) })
	f.Early, f.Median = early.P10, median.P50
	if c.Holds(f) {
		f.Object, f.Value = median.Object, words(median)
		return f, nil
	}
	f.Object, f.Value = early.Object, words(early)
	return f, c.certain(t, p)
}

// Holds reports whether the median comes within the condition's span of time.
func (c Condition) Holds(f Finding) bool { return !f.Median.IsZero() && f.Median.Sub(f.At) <= c.Within }

// earlier compares dates, of which a zero one never comes.
func earlier(a, b time.Time) int {
	if a.IsZero() || b.IsZero() {
		return b.Compare(a)
	}
	return a.Compare(b)
}

// certain fails if a condition that does not hold might do so, for all that is known.
func (c Condition) certain(t forecast.Threshold, p forecast.Prospect) error {
	switch {
	case len(p.Unknown) > 0:
		return fmt.Errorf("%w: a forecast needs 14 days of history of %s", ErrNoData, strings.Join(p.Unknown, ", "))
	case len(p.Limits) == 0 && !slices.Contains(forecast.ColumnLimits, t.Kind):
		return fmt.Errorf("%w: no limit of kind %s was found", ErrNoData, t.Kind)
	case p.At.Add(c.Within).After(p.Until):
		return beyond(p)
	}
	return nil
}

// beyond is the error of a condition that looks further ahead than forecasts do.
func beyond(p forecast.Prospect) error {
	return fmt.Errorf("%w: forecasts end on %s; ALTER PREDICTIVE MODEL can set a longer limit_horizon", ErrNoData,
		p.Until.Format(time.DateOnly))
}
