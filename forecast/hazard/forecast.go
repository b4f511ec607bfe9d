package hazard

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"foreshadow/forecast"
)

const Name = "logistic hazard"

// AnyChange marks a table's next change of any kind.
const AnyChange = "any change"

// minProbability is the minimum probability at which a kind of change is listed.
const minProbability = 0.05

// Table is an existing table. It existed at Since, which is zero if unknown.
type Table struct {
	Name  string
	Since time.Time
}

// Options configures a forecast. Dates are limited to Horizon. Probabilities apply to Within, by default 90 days.
// Tables lists the existing tables and defaults to those that the events imply; events of other tables count only as
// activity. From is the time from which the events are complete, by default the first event.
type Options struct {
	At, From        time.Time
	Within, Horizon time.Duration
	Tables          []Table
}

// Forecast returns for each table the probability and dates of its next schema change, then those of the likeliest
// kinds, sorted by the tables' probabilities.
func Forecast(events []forecast.SchemaEvent, o Options) []forecast.SchemaChange {
	if o.Within <= 0 {
		o.Within = time.Duration(window) * day
	}
	events = slices.DeleteFunc(slices.Clone(events), func(e forecast.SchemaEvent) bool { return e.At.After(o.At) })
	h := newHistory(events, o.From, o.Tables)
	if len(h.tables) == 0 {
		return nil
	}

	at := h.day(o.At)
	basis := forecast.Basis{Model: Name, From: h.epoch, To: o.At, Backtest: defaultModel.backtest(h, at)}
	shares, exists := h.shares(), map[string]bool{}
	for _, t := range o.Tables {
		exists[t.Name] = true
	}

	var out []forecast.SchemaChange
	chances := defaultModel.chances(h, at)
	names := slices.SortedFunc(maps.Keys(chances), func(a, b string) int {
		return cmp.Or(cmp.Compare(chances[b], chances[a]), cmp.Compare(a, b))
	})
	for _, name := range names {
		if o.Tables != nil && !exists[name] {
			continue
		}
		l := h.life(name)
		change := l.next(AnyChange, chances[name], o)
		change.Because, change.Basis = l.because(at), basis
		out = append(out, change)
		for _, k := range l.likeliest(shares) {
			kind := l.next(k.name, 1-math.Pow(1-chances[name], k.share), o)
			if kind.Probability < minProbability {
				break
			}
			kind.Because, kind.Basis = fmt.Sprintf("%.0f %% of its changes are expected to be of this kind",
				100*k.share), basis
			out = append(out, kind)
		}
	}
	return out
}

// next returns the forecast of a change whose probability within the window is p.
func (l *tableHistory) next(what string, p float64, o Options) forecast.SchemaChange {
	date := func(q float64) time.Time {
		d := daysUntil(p, q)
		if !(d*24 < o.Horizon.Hours()) {
			return time.Time{}
		}
		return o.At.Add(time.Duration(d * float64(day)))
	}
	return forecast.SchemaChange{Relation: l.name, What: what, Within: o.Within,
		Probability: chanceWithin(p, o.Within.Hours()/24, shape),
		P10:         date(0.1), P50: date(0.5), P90: date(0.9)}
}

// because summarizes the table's history.
func (l *tableHistory) because(at float64) string {
	n := l.before(at)
	if n == 0 {
		return fmt.Sprintf("no change in the %.0f days that it is watched", at-max(l.born, 0))
	}
	year := n - l.before(at-365)
	return fmt.Sprintf("changed on %d days in the last year, on %d in all, last %.0f days ago", year, n,
		at-l.changes[n-1])
}

// share is the fraction of a table's changes that are of one kind.
type share struct {
	name  string
	share float64
}

// shares returns the schema's distribution of change kinds, smoothed with that of other applications.
func (h *history) shares() map[string]float64 {
	const prior = 30 // events
	out, total := map[string]float64{}, 0.0
	for k, v := range kinds {
		out[k] = prior * v
	}
	for i := range h.tables {
		for k, n := range h.tables[i].kinds {
			out[k] += n
		}
	}
	for _, k := range slices.Sorted(maps.Keys(out)) { // a fixed order keeps the floating-point sum deterministic
		total += out[k]
	}
	for k := range out {
		out[k] /= total
	}
	return out
}

// likeliest returns the table's shares, smoothed by the schema's, in descending order.
func (l *tableHistory) likeliest(schema map[string]float64) []share {
	const prior = 5 // events
	total := float64(prior)
	for _, n := range l.kinds {
		total += n
	}
	out := make([]share, 0, len(schema))
	for k, v := range schema {
		out = append(out, share{k, (prior*v + l.kinds[k]) / total})
	}
	slices.SortFunc(out, func(a, b share) int {
		return cmp.Or(cmp.Compare(b.share, a.share), cmp.Compare(a.name, b.name))
	})
	return out
}

// origins is the number of past quarters in the backtest.
const origins = 4

// backtest evaluates the model on the schema's last quarters. Skill is the Brier skill score against the base rate of
// changed tables, or NaN if no table or every table changed.
func (m *Model) backtest(h *history, at float64) forecast.Backtest {
	b := forecast.Backtest{MASE: math.NaN(), Skill: math.NaN(), Coverage: math.NaN()}
	var brier, changed, n float64
	for k := 1; k <= origins && at-float64(k)*window >= window; k++ {
		origin := at - float64(k)*window
		b.Origins++
		for name, p := range m.chances(h, origin) {
			y := 0.0
			if h.life(name).changed(origin, window) {
				y = 1
			}
			brier, changed, n = brier+(p-y)*(p-y), changed+y, n+1
		}
	}
	if changed > 0 && changed < n {
		b.Skill = 1 - brier/(changed*(1-changed/n))
	}
	return b
}
