package predict

import (
	"fmt"
	"maps"
	"slices"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// total is the object name of series that sum over all tables. It cannot collide with a table, whose name includes a
// schema.
const total = "total"

const modelSum = "sum of its tables"

// group is a partitioned table, or the set of all tables. Its history is daily and ends now.
type group struct {
	table         // without sizes
	members []int // indexes into volumes.tables
}

// addGroups finds the partitioned tables with captured partitions, and adds the total last.
func (v *volumes) addGroups(partitions []forecast.Reference) {
	members := map[string][]int{}
	for _, p := range partitions {
		i := slices.IndexFunc(v.tables, func(t table) bool { return t.relation == p.Child })
		if i >= 0 {
			members[p.Parent] = append(members[p.Parent], i)
		}
	}

	names := slices.Sorted(maps.Keys(members))
	if len(v.tables) > 0 {
		names, members[total] = append(names, total), v.all()
	}
	for _, name := range names {
		history := v.sumHistory(name, members[name], series.VolumeRows)
		whole := table{relation: name, rows: lastKnown(history.Values), history: history}
		if name != total {
			whole.created = creation{start: history.Start.Truncate(day), counts: make([]float64, len(history.Values))}
			for _, i := range members[name] {
				whole.mergeKeys(&v.tables[i])
			}
		}
		v.groups = append(v.groups, group{whole, members[name]})
	}
}

// all returns the indexes of all tables.
func (v *volumes) all() (members []int) {
	for i := range v.tables {
		members = append(members, i)
	}
	return members
}

// sumHistory returns the combined history of several tables for one of amounts. It uses the sums stored by earlier
// runs, which include tables dropped since, and before those the sum of the tables' histories.
//
// A history derived from creation times starts with the first rows, so earlier days count as zero. The same applies to
// young partitions whose siblings have such a history. Other tables are extended backward with their first known value.
func (v *volumes) sumHistory(name string, members []int, m series.Measure) forecast.Series {
	longest, dated := 0, false
	for _, i := range members {
		past := v.tables[i].past()
		longest = max(longest, len(past.Values))
		dated = dated || name != total && past.Source == "created_at"
	}

	sums, now := make([]float64, longest), 0.0
	for _, i := range members {
		t := &v.tables[i]
		past := t.past()
		a, _ := t.amount(m)
		now += a.now
		for k := range longest {
			switch at := len(past.Values) - longest + k; {
			case at >= 0:
				sums[k] += a.before(past.Values[at], t.rows) // NaN gaps propagate
			case past.Source != "created_at" && len(past.Values) > 0 && !dated:
				sums[k] += a.before(past.Values[0], t.rows)
			}
		}
	}

	s := m.Series(name)
	return overlay(until(v.samples.at, s, sums), v.samples.series[s.ID], now, v.samples.at)
}

// nested reports whether a group is inside another group other than the total.
func (v *volumes) nested(g *group) bool {
	return slices.ContainsFunc(v.groups, func(o group) bool {
		return o.relation != total && len(o.members) > len(g.members) &&
			!slices.ContainsFunc(g.members, func(i int) bool { return !slices.Contains(o.members, i) })
	})
}

// groupResults sums the tables' results, which are ordered by table and then by amount. Medians and bounds are added as
// if the tables were perfectly correlated. The backtest comes from the model of the summed history.
func (v *volumes) groupResults(tables []forecast.Result, days int) ([]forecast.Result, error) {
	var out []forecast.Result
	for _, g := range v.groups {
		fan, err := v.p.grow(g.history, days)
		if err != nil {
			return nil, fmt.Errorf("forecast rows of %s: %w", g.relation, err)
		}
		for n, a := range amounts {
			sum := forecast.Result{Series: a.Series(g.relation), Model: modelSum, Level: volumeLevel, From: fan.From,
				To: fan.To, Backtest: fan.Backtest}
			sum.Series.Start, sum.Series.Source = g.history.Start, "sum"
			sum.Points = make([]forecast.Point, len(tables[0].Points))
			for _, i := range g.members {
				for k, p := range tables[i*len(amounts)+n].Points {
					at := &sum.Points[k]
					at.At, at.Mean, at.Lo, at.Hi = p.At, at.Mean+p.Mean, at.Lo+p.Lo, at.Hi+p.Hi
				}
			}
			out = append(out, sum)
		}
	}
	return out, nil
}

// groupSamples returns the current sums, against which later runs are scored.
func (v *volumes) groupSamples() []forecast.Sample {
	var out []forecast.Sample
	for _, g := range v.groups {
		for _, a := range amounts {
			sum := forecast.Sample{Series: a.Series(g.relation), At: v.samples.at}
			sum.Series.Source = "sum"
			for _, i := range g.members {
				sum.Value += a.of(&v.tables[i]).now
			}
			out = append(out, sum)
		}
	}
	return out
}
