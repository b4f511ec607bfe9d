package load

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/activity"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/parameter"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/statement"
)

// Projection is the forecast load of one hour.
type Projection struct {
	hour        time.Time // zero if the forecast is not used
	Statements  []workload.Statement
	groups      []workload.Group
	unknown     float64 // calls per second of statements without a text
	UnknownTime float64 // their execution time in ms per second
	high        float64 // ratio of the requested quantile to the median

	forecast      map[string]bool // fingerprints that have a forecast rate and a text
	Textless      int             // number of statements without a text; set by addRare
	TextlessShare float64         // their share of the time in pg_stat_statements
	Unread        int             // those of them that are not hidden from the agent, and were called since it started

	// InferredSettings is nil until a trial has read them from the unchanged instance. Its values are those of rows.
	InferredSettings map[string]string

	selections
	origins map[int]*origin // by index in Statements
}

// Project returns the forecast load and the user's statements. If optional is set, a missing forecast is not an error.
func Project(ctx context.Context, r *rehearsal.Runner, s rehearsal.Source, horizon time.Time, o Options,
	optional bool) (*Projection, error) {
	all, err := readSelections(ctx, r, s, o)
	if err != nil {
		return nil, err
	}

	load := &Projection{high: 1, selections: all, origins: map[int]*origin{}}
	if o.Projected && (s.Predictor != nil || !optional) {
		p, err := projectHour(ctx, r, s, horizon, o, all)
		if err == nil {
			load = p
		} else if !optional || sqlerr.Code(err) != sqlerr.ObjectNotInState {
			return nil, err
		}
	}
	load.Statements = append(load.Statements, o.own...)
	return load, nil
}

// projectHour returns the forecast load of the requested hour, or else of the busiest hour of the day before the horizon.
// If the horizon has passed, it uses the next 24 hours.
func projectHour(ctx context.Context, r *rehearsal.Runner, s rehearsal.Source, horizon time.Time,
	o Options, all selections) (*Projection, error) {
	now := r.Now()
	switch {
	case !o.hour.IsZero():
		if horizon = o.hour.Add(time.Hour); !horizon.After(now) {
			return nil, parameter.Invalid("hour", o.hour.Format("2006-01-02 15:04"), "Give the current hour or a future one.")
		}
	case !horizon.After(now):
		horizon = now.Add(24 * time.Hour)
	}

	state, err := s.Predictor.PredictedState(ctx, horizon)
	if err != nil {
		return nil, err
	}
	load := slices.DeleteFunc(slices.Clone(state.AnticipatedQueryLoad), func(q forecast.QueryLoad) bool {
		return !o.hour.IsZero() && !q.At.Equal(o.hour)
	})
	if len(o.Roles) > 0 {
		if err := restrict(load, s, all.Standbys, o.Roles); err != nil {
			return nil, err
		}
	}

	// AddRare must know which omitted statements have a series, because their time is not part of the others' time.
	p := &Projection{forecast: map[string]bool{}, selections: all, origins: map[int]*origin{}}
	load = slices.DeleteFunc(load, func(q forecast.QueryLoad) bool {
		isOmitted := p.selected.originOf(q, o).class != current
		p.forecast[q.Fingerprint] = isOmitted
		return isOmitted
	})
	p.hour = busiest(load)

	median, total := 0.0, 0.0
	for _, q := range load {
		rate := math.Max(0, q.CallsPerSec.At(o.Quantile))
		ms := math.Max(0, q.MsPerSec.P50)
		switch {
		case !q.At.Equal(p.hour) || rate == 0:
			continue
		case isTransactionControl(q.Query):
			p.forecast[q.Fingerprint] = true
			continue
		case q.Query == "" || q.Fingerprint == series.Others:
			p.unknown, p.UnknownTime = p.unknown+rate, p.UnknownTime+ms
		default:
			p.forecast[q.Fingerprint] = true
			p.add(p.selected[q.Fingerprint], workload.Statement{Text: withoutConstants(q.Query), Rate: rate,
				Rows: q.RowsPerCall, Measured: true, Time: ms})
		}
		median, total = median+q.CallsPerSec.P50, total+rate
	}

	if len(p.Statements) == 0 {
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "no load is forecast for this database").
			WithDetail("Load is measured with the extension pg_stat_statements of the primary.").
			WithHint("Run the application, and see whether foreshadow status reports a postponed reading. " +
				"Or use the statements parameter with only_statements = on.")
	}

	p.high = 1
	if median > 0 {
		p.high = total / median
	}
	return p, p.readTransactions(ctx, s, now.Add(-24*time.Hour))
}

func (p *Projection) add(from *origin, s workload.Statement) {
	s.Roles = from.roles
	p.origins[len(p.Statements)] = from
	p.Statements = append(p.Statements, s)
}

// restrict scales the load of each statement to the given roles' share in pg_stat_statements.
func restrict(load []forecast.QueryLoad, s rehearsal.Source, standbys activity.Standbys, roles []string) error {
	var usage []forecast.RoleUsage
	if s.Usage != nil {
		usage = s.Usage()
	}
	all, theirs := map[string]forecast.RoleUsage{}, map[string]forecast.RoleUsage{}
	for _, q := range load {
		all[q.Fingerprint] = forecast.RoleUsage{}
	}

	add := func(to map[string]forecast.RoleUsage, u forecast.RoleUsage) {
		sum := to[u.Fingerprint]
		to[u.Fingerprint] = forecast.RoleUsage{Calls: sum.Calls + u.Calls, Ms: sum.Ms + u.Ms, Rows: sum.Rows + u.Rows}
	}
	for _, u := range usage {
		if _, own := all[u.Fingerprint]; !own {
			u.Fingerprint = series.Others
		}
		add(all, u)
		if slices.Contains(roles, u.Role) {
			add(theirs, u)
		}
	}

	for _, standby := range standbys.Known { // a role may use only these
		usage = slices.Concat(usage, standby.Now.Usage)
	}
	for _, role := range roles {
		if !slices.ContainsFunc(usage, func(u forecast.RoleUsage) bool { return u.Role == role }) {
			return sqlerr.New(sqlerr.InvalidParameterValue, "no statements of role %q are known", role).
				WithHint("Give roles that pg_stat_statements on the primary shows for this database, other than the agent's.")
		}
	}

	scaled := func(q forecast.Quantiles, part, whole float64) forecast.Quantiles {
		by := part / math.Max(whole, 1e-9)
		return forecast.Quantiles{P10: q.P10 * by, P50: q.P50 * by, P90: q.P90 * by}
	}

	for i := range load {
		q := &load[i]
		part, whole := theirs[q.Fingerprint], all[q.Fingerprint]
		q.CallsPerSec, q.MsPerSec = scaled(q.CallsPerSec, part.Calls, whole.Calls), scaled(q.MsPerSec, part.Ms, whole.Ms)
		if part.Calls > 0 && part.Calls < whole.Calls {
			q.RowsPerCall = part.Rows / part.Calls
		}
	}
	return nil
}

// withoutConstants replaces the constants of a statement with parameters. pg_stat_statements does not normalize a
// statement that was prepared before its entry was evicted, and such a text would leak values into a masked instance.
func withoutConstants(text string) string {
	s, err := statement.Parse(text)
	if err != nil || s.Kind != statement.Read && s.Kind != statement.Write || s.Text == s.Command {
		return text // such statements are never run
	}
	return s.Text
}

// text returns the report text for a statement that did not run. An unparsable statement is masked.
func (p *Projection) text(s workload.Skipped) string {
	if s.Text != "" || s.Index >= len(p.Statements) {
		return cmp.Or(s.Text, "?")
	}
	m, err := masking.New(masking.Plan{Mode: masking.Strict}, masking.NewKey())
	if err != nil {
		return "?"
	}
	return m.Statement(p.Statements[s.Index].Text)
}

func busiest(load []forecast.QueryLoad) (hour time.Time) {
	calls := map[int64]float64{}
	for _, q := range load {
		calls[q.At.Unix()] += q.CallsPerSec.P50
	}
	for _, q := range load {
		if n := calls[q.At.Unix()]; hour.IsZero() || n > calls[hour.Unix()] {
			hour = q.At
		}
	}
	return hour
}

// isTransactionControl reports whether a statement is a transaction control statement. Groups replace those.
func isTransactionControl(text string) bool {
	s, err := statement.Parse(text)
	return err == nil && s.Kind == statement.Transaction
}
