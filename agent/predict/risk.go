package predict

import (
	"context"
	"math"
	"slices"
	"time"

	"foreshadow/agent/predict/sampler"
	"foreshadow/forecast"
	"foreshadow/forecast/risk"
	"foreshadow/forecast/series"
)

// Assess evaluates the steps of a script against a catalog and the forecasts at a horizon; zero means now.
func (t Tables) Assess(ctx context.Context, steps []risk.Step, c *risk.Catalog,
	horizon time.Duration) ([]risk.Assessment, error) {
	if horizon != 0 {
		if err := checkHorizon(horizon); err != nil {
			return nil, err
		}
	}
	if t.r.o.Sample != nil && slices.ContainsFunc(steps, func(s risk.Step) bool { return s.Command == "DROP INDEX" }) {
		t.r.o.Sample(ctx) // a new, rare statement may need the index
	}
	last, err := t.r.latest(ctx)
	if err != nil {
		return nil, err
	}

	days := wholeDays(horizon)
	o, err := t.r.outlook(ctx, last, max(days, int(last.in.p.LimitHorizon/day)))
	if err != nil {
		return nil, err
	}
	if days == 0 && t.r.o.Held != nil {
		applyHeld(o, t.r.o.Held())
	}
	if t.r.o.Usage != nil {
		addRareStatements(o, t.r.o.Usage())
	}
	return risk.Assess(steps, c, o, days), nil
}

// addRareStatements adds the statements that are not forecast separately.
func addRareStatements(o *risk.Outlook, usage []forecast.RoleUsage) {
	seen := map[string]bool{"": true, series.OwnStatement: true}
	for _, s := range o.Statements {
		seen[s.Text] = true
	}
	for _, u := range usage {
		if !seen[u.Text] {
			seen[u.Text], o.Rare = true, append(o.Rare, risk.Statement{Text: u.Text})
		}
	}
}

// applyHeld accounts for the transactions that currently hold locks. Each is expected to run as long again as it
// already has, even if that exceeds the usual wait.
func applyHeld(o *risk.Outlook, held map[string]sampler.Held) {
	for name, h := range held {
		t, known := o.Tables[name]
		t.Unsized = !known || t.Unsized
		t.Readers.Mean, t.Writers.Mean = max(t.Readers.Mean, h.Readers), max(t.Writers.Mean, h.Writers)
		o.Tables[name] = t
	}
}

// lockMemory is how long a lock counts as experience. It covers monthly jobs.
const lockMemory = 35 * day

// longestHold estimates the longest lock since a time from a series of hourly mean ages.
func longestHold(ages forecast.Series, since time.Time) (longest risk.LongestHold) {
	for i, age := range ages.Values {
		if at := ages.Start.Add(time.Duration(i) * ages.Step); age > longest.Seconds && at.After(since) {
			longest = risk.LongestHold{Seconds: age, At: at}
		}
	}

	// An hour far above the others is taken for one transaction. If that lasts s seconds, the mean age is s * s / 7200.
	hours := known(ages.Values)
	if len(hours) >= 24 && longest.Seconds > max(0.25, 10*forecast.Quantile(hours, 0.75)) {
		longest.Seconds = max(longest.Seconds, math.Sqrt(7200*longest.Seconds))
	}
	return longest
}

// likely is the minimum probability at which an expected schema change is assessed.
const likely = 0.1

// changes returns the schema changes expected within a time after the last run, and the risks of the likely ones.
func (r *Runner) changes(ctx context.Context, last *snapshot, ahead time.Duration) (all []forecast.SchemaChange,
	risks []forecast.ChangeRisk, err error) {
	all = last.in.schemaChanges(ahead, max(ahead, last.in.p.LimitHorizon), last.run.Limits)
	days := wholeDays(ahead)
	var o *risk.Outlook
	for _, c := range all {
		if c.Probability < likely {
			continue
		}
		if o == nil {
			if o, err = r.outlook(ctx, last, days); err != nil {
				return nil, nil, err
			}
		}
		if a, ok := risk.AssessKind(c.What, c.Relation, o, days); ok {
			f := a.Findings[0]
			risks = append(risks, forecast.ChangeRisk{Relation: c.Relation, What: c.What, Lock: f.Lock.String(),
				Work: string(f.Work()), Probability: c.Probability, Hold: f.Hold,
				Verdict: string(a.Verdict), Because: a.Because})
		}
	}
	return all, risks, nil
}

// outlook collects a run's data about tables, statements and the host.
func (r *Runner) outlook(ctx context.Context, last *snapshot, days int) (*risk.Outlook, error) {
	in := last.in
	fans, err := in.volumes.forecast(ctx, days)
	if err != nil {
		return nil, err
	}
	o := &risk.Outlook{Now: r.o.Clock().UTC(), Rates: r.o.Rates, Tables: map[string]risk.Table{},
		FreeConnections: math.NaN(), DiskFree: math.NaN(), Snapshot: mean(in.samples.series[series.LockSnapshot.Name].Values)}
	if o.Load, err = in.loads.growth(days); err != nil {
		return nil, err
	}

	wait := func(id string) risk.Wait {
		return risk.Wait{Mean: mean(in.samples.series[id].Values), Hours: in.samples.waits(id, o.Now),
			Longest: longestHold(in.samples.series[id], o.Now.Add(-lockMemory))}
	}
	for i, t := range in.volumes.tables {
		o.Tables[t.relation] = risk.Table{Rows: t.rows, Heap: t.heap.now, Index: t.index.now, Toast: t.toast.now,
			Days:    fans[i].Quantiles,
			Readers: wait(series.LockReaders.Of(t.relation)), Writers: wait(series.LockWriters.Of(t.relation))}
	}

	if free, ok := in.samples.recent(series.HostDiskFree.Name); ok {
		o.DiskFree = free
	}
	if ceiling, ok := in.samples.last(series.DBMaxConnections.Name); ok {
		used, _ := in.samples.last(series.DBConnections.Name)
		o.FreeConnections = max(0, ceiling-used)
	}

	for _, r := range last.run.Results {
		measure, object, _ := series.Parse(r.Series.ID)
		if object != "" && (measure == series.LoadCalls || measure == series.LoadInnerCalls) && len(r.Points) > 0 {
			o.Statements = append(o.Statements,
				risk.Statement{Text: r.Series.Text, Hours: comingWeek(&r, in.samples.at, o.Now)})
		}
	}
	return o, nil
}
