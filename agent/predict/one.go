package predict

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/forecast/volume"
	"foreshadow/sql/sqlerr"
)

// maxHourly is the longest horizon of series with steps shorter than a day.
const maxHourly = 90 * day

// forecastSeries forecasts a series at any horizon and level. It also returns the history.
func (r *Runner) forecastSeries(ctx context.Context, id string, horizon time.Duration,
	level float64) (s forecast.Series, out forecast.Result, err error) {
	if err := checkHorizon(horizon); err != nil {
		return s, out, err
	}
	if !(level > 0 && level < 100) {
		return s, out, sqlerr.New(sqlerr.InvalidParameterValue, "level %v is not between 0 and 100", level).
			WithHint("Give the level in percent, such as 95.")
	}

	last, err := r.latest(ctx)
	if err != nil {
		return s, out, err
	}
	s, ok := last.in.find(id)
	if !ok {
		return s, out, last.in.unknown(id)
	}

	if s.Step <= 0 {
		s.Step = time.Hour
	}
	if s.Step < day && horizon > maxHourly {
		return s, out, sqlerr.New(sqlerr.InvalidParameterValue, "series %q can be forecast for at most 90 days", id)
	}
	out, err = last.in.forecast(s, int((horizon+s.Step-1)/s.Step), level)
	if errors.Is(err, forecast.ErrNoValues) {
		err = sqlerr.New(sqlerr.ObjectNotInState, "series %q has no values yet", id)
	}
	return s, out, err
}

// forecast forecasts a single series with the model for its kind, as a stored run does. For loads, package load selects
// the model by backtest.
func (in *inputs) forecast(s forecast.Series, steps int, level float64) (forecast.Result, error) {
	measure, object, _ := series.Parse(s.ID)
	if s.Kind != "volume" && s.Kind != "limit" {
		l := in.loads
		l.p.Level = level
		var total *forecast.Result
		if whole, part := totalOf[measure]; part && object != "" {
			if r, err := l.forecast(whole.Name, steps); err == nil {
				total = &r
			}
		}
		return l.part(s.ID, total, steps)
	}

	if t := in.volumes.named(object); t != nil {
		if a, ok := t.amount(measure); ok && measure != series.VolumeRows { // derived from rows, as in a stored run
			r, err := in.forecast(in.samples.amountOf(t, series.VolumeRows), steps, level)
			for k, p := range r.Points {
				r.Points[k] = forecast.Point{At: p.At, Mean: a.holding(p.Mean), Lo: a.holding(p.Lo), Hi: a.holding(p.Hi)}
			}
			r.Series = withoutValues(s)
			return r, err
		}
		if fan, err := in.volumes.ofPartition(t, steps, level); measure == series.VolumeRows && (fan != nil || err != nil) {
			return cmp.Or(fan, &forecast.Fan{}).Result, err
		}
		if measure == series.VolumeRows && len(s.Values) < minDays {
			return unchanged(t, steps, level).Result, nil
		}
	}

	fan, err := volume.Forecast(s, steps, volume.Options{Level: level, Origins: in.p.Origins})
	if t := in.volumes.named(object); t != nil && measure == series.VolumeRows && err == nil {
		t.widen(&fan)
	}
	return fan.Result, err
}

// find returns a series with its longest known history. Creation times extend the histories of tables and keys.
func (in *inputs) find(id string) (forecast.Series, bool) {
	measure, object, _ := series.Parse(id)
	if t := in.volumes.named(object); t != nil {
		if _, amount := t.amount(measure); amount {
			return in.samples.amountOf(t, measure), true
		}
	}
	for _, g := range in.volumes.groups {
		if _, amount := (&table{}).amount(measure); amount && g.relation == object {
			return in.volumes.sumHistory(object, g.members, measure), true
		}
	}

	stored, ok := in.samples.series[id]
	if last, known := in.samples.last(id); known && measure == series.KeyLast {
		if t := in.volumes.tableOf(object); t != nil && (t.hasHistory() || t.parent != nil) {
			s := in.samples.keyHistory(t, object, last)
			for i := range s.Values {
				s.Values[i] += last
			}
			s.Kind, s.Object, s.Measure, s.Text = stored.Kind, stored.Object, stored.Measure, stored.Text
			return s, true
		}
	}
	return stored, ok
}

// unknown returns the error for an unknown series, with suggestions.
func (in *inputs) unknown(id string) error {
	_, object, _ := strings.Cut(id, ":")
	var near []string
	for _, t := range in.volumes.tables {
		if object != "" && strings.Contains(t.relation, object) {
			near = append(near, series.VolumeRows.Of(t.relation))
		}
	}
	for _, known := range in.samples.ids() {
		if object != "" && strings.Contains(known, object) || strings.HasPrefix(known, id) {
			near = append(near, known)
		}
	}
	hint := "See foreshadow.series for all names."
	if near = slices.Compact(near); len(near) > 0 && len(near) <= 5 {
		hint = "Perhaps you meant " + strings.Join(near, ", ") + "."
	}
	return sqlerr.New(sqlerr.UndefinedObject, "series %q does not exist", id).WithHint("%s", hint)
}
