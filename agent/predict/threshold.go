package predict

import (
	"context"
	"slices"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
	"foreshadow/sql/sqlerr"
)

// Reach returns when a threshold will be reached according to the last run, consistently with limits_forecast,
// volume_forecast and load_forecast. Beyond the horizons of the last two, it forecasts up to the limit horizon.
func (r *Runner) Reach(ctx context.Context, t forecast.Threshold) (forecast.Prospect, error) {
	last, err := r.latest(ctx)
	if err != nil {
		return forecast.Prospect{}, err
	}
	if t.Kind == "" {
		return last.in.reachValue(last.in.bounds(), t, last.run.Results)
	}

	p := last.in.selectLimits(t, last.run.Limits)
	if t.Object != "" && len(p.Limits)+len(p.Unknown) == 0 {
		return p, last.in.checkUnlistedObject(t, last.run.Limits)
	}
	return p, nil
}

// checkUnlistedObject returns an error if the object has no limit of the kind, and nil if the limit is only too
// distant to be listed.
func (in *inputs) checkUnlistedObject(t forecast.Threshold, found []forecast.Limit) error {
	for i := range in.volumes.tables {
		if slices.ContainsFunc(in.volumes.tables[i].columns,
			func(u columnUse) bool { return u.kind == t.Kind && u.object == t.Object }) {
			return nil
		}
	}

	var examples []string
	for _, l := range found {
		if l.Kind == t.Kind && len(examples) < 5 {
			examples = append(examples, l.Object)
		}
	}
	err := sqlerr.New(sqlerr.UndefinedObject, "%q has no limit of kind %s", t.Object, t.Kind)
	if len(examples) == 0 {
		return err.WithHint("See foreshadow.limits_forecast for all limits.")
	}
	return err.WithHint("Objects with such a limit include %s.", strings.Join(examples, ", "))
}

// selectLimits returns the limits that match a threshold. Those with too little history are listed as unknown, unless
// they are below half of their capacity and another limit is known.
func (in *inputs) selectLimits(t forecast.Threshold, all []forecast.Limit) forecast.Prospect {
	p := in.newProspect()
	anyObject := t.Object == ""
	var farFromMax []string
	for _, l := range all {
		if l.Kind != t.Kind || !anyObject && l.Object != t.Object {
			continue
		}

		switch {
		case l.Note == noteAtBound && anyObject && l.Kind == "check_bound":
		// Many columns stay at such a bound permanently, such as a percentage at 100.
		case l.Note == noteAtBound:
			l.P10, l.P50, l.P90 = p.At, p.At, p.At
			p.Limits = append(p.Limits, l)
		case !in.hasShortHistory(l):
			p.Limits = append(p.Limits, l)
		case anyObject && l.Max > 0 && l.Current < reportShare*l.Max:
			farFromMax = append(farFromMax, l.Object)
		default:
			p.Unknown = append(p.Unknown, l.Object)
		}
	}

	if len(p.Limits) == 0 {
		p.Unknown = append(p.Unknown, farFromMax...)
	}
	return p
}

// newProspect returns a prospect for this run, without limits.
func (in *inputs) newProspect(unknown ...string) forecast.Prospect {
	return forecast.Prospect{At: in.samples.at, Until: in.samples.at.Add(in.p.LimitHorizon), Unknown: unknown}
}

// hasShortHistory reports whether the history behind a limit is too short to act on.
func (in *inputs) hasShortHistory(l forecast.Limit) bool {
	if l.Note == limits.Reached ||
		slices.Contains([]string{limits.ModelPresent, limits.ModelTrend, limits.ModelPeaks}, l.Basis.Model) {
		return false
	}
	if l.Kind == "connections" { // a load forecast may be trained only since a recent level shift
		return in.samples.age(series.DBConnections.Name) < minDays*day
	}
	if l.Basis.Model == "" {
		return strings.HasSuffix(l.Note, noteShortHistory)
	}
	return l.Basis.To.Sub(l.Basis.From) < minDays*day
}

// age returns the length of a series' history.
func (s samples) age(id string) time.Duration {
	one := s.series[id]
	first := slices.IndexFunc(one.Values, measured)
	if first < 0 {
		return 0
	}
	return s.at.Sub(one.Start.Add(time.Duration(first) * one.Step))
}
