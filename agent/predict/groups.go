package predict

import (
	"fmt"
	"slices"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// total is the object of series about all tables together. Tables have a schema in their names.
const total = "total"

// modelSum is the model name of a forecast that sums those of its parts.
const modelSum = "sum of its tables"

// group is a partitioned table, or all tables. Its history is daily and ends now.
type group struct {
	table         // only its name, rows and history
	members []int // of v.tables
}

// addGroups finds the partitioned tables with captured partitions, and adds the total last.
func (v *volumes) addGroups(partitions []forecast.Reference) {
	members := map[string][]int{}
	var names []string
	for _, p := range partitions {
		i := slices.IndexFunc(v.tables, func(t table) bool { return t.relation == p.Child })
		if i < 0 {
			continue
		}
		if members[p.Parent] == nil {
			names = append(names, p.Parent)
		}
		members[p.Parent] = append(members[p.Parent], i)
	}
	slices.Sort(names)
	for i := range v.tables {
		members[total] = append(members[total], i)
	}
	if len(v.tables) > 0 {
		names = append(names, total)
	}
	for _, name := range names {
		history := v.sumHistory(name, members[name], series.VolumeRows)
		whole := table{relation: name, rows: lastKnown(history.Values), history: history}
		v.groups = append(v.groups, group{whole, members[name]})
	}
}

// sumHistory is the history of several tables together in one of amounts. What earlier runs have stored counts tables
// that were dropped since. Before that it is the sum of the tables' histories. One from created-at columns begins with
// the first rows, so earlier days count as zero, also for young partitions beside such partitions. Other tables keep
// their first known value before it.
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
				sums[k] += a.before(past.Values[at], t.rows) // a gap stays a gap
			case past.Source != "created_at" && len(past.Values) > 0 && !dated:
				sums[k] += a.before(past.Values[0], t.rows)
			}
		}
	}
	s := m.Series(name)
	return overlay(until(v.at, s, sums), v.series[s.ID], now, v.at)
}

// nested reports whether a group lies inside another one, except the total. The outer one then decides.
func (v *volumes) nested(g *group) bool {
	return slices.ContainsFunc(v.groups, func(o group) bool {
		return o.relation != total && len(o.members) > len(g.members) &&
			!slices.ContainsFunc(g.members, func(i int) bool { return !slices.Contains(o.members, i) })
	})
}

// groupResults sums the tables' results, which come in the order of the tables and their amounts. Medians and bounds
// add up, as if all tables were early or late together. The backtest is that of the model on the summed history.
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

// groupSamples are the current sums, against which later runs are scored.
func (v *volumes) groupSamples() []forecast.Sample {
	var out []forecast.Sample
	for _, g := range v.groups {
		for _, a := range amounts {
			sum := forecast.Sample{Series: a.Series(g.relation), At: v.at}
			sum.Series.Source = "sum"
			for _, i := range g.members {
				sum.Value += a.of(&v.tables[i]).now
			}
			out = append(out, sum)
		}
	}
	return out
}
