package predict

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/forecast/volume"
)

const (
	shareDays = 2  // period for measuring each partition's share of new rows
	lateDays  = 35 // how late rows may arrive after a partition's range ends
)

// decides reports whether a group's forecast replaces those of its members. Partition histories are uninformative: the
// newest partition has none, and the others are full.
func (v *volumes) decides(g *group) bool {
	return g.relation != total && g.hasHistory() && !v.nested(g)
}

// distribute replaces the fans of partitions with their parts of their table's forecast. With overflow, the last
// partition also receives the rows for which no partition exists yet, so that the parts add up to the table.
func (v *volumes) distribute(fans []forecast.Fan, days int, level float64, overflow bool) ([]forecast.Fan, error) {
	fans = slices.Clone(fans)
	for n := range v.groups {
		g := &v.groups[n]
		if !v.decides(g) {
			continue
		}
		whole, err := volume.Forecast(g.history, days, volume.Options{Level: level, Origins: v.p.Origins})
		if err != nil {
			return nil, fmt.Errorf("forecast rows of %s: %w", g.relation, err)
		}

		var growth [5][]float64
		for k, q := range whole.Quantiles {
			for c, rows := range []float64{q.P50, q.P10, q.P90, whole.Points[k].Lo, whole.Points[k].Hi} {
				growth[c] = append(growth[c], rows-g.rows)
			}
		}

		var parts [5]map[int][]float64
		routes := v.routes(g)
		for c := range parts {
			parts[c] = v.route(g, routes, growth[c], overflow)
		}

		for _, i := range g.members {
			fan := whole
			fan.Series, fan.Model = withoutValues(v.tables[i].history), whole.Model+" of "+g.relation
			fan.Quantiles, fan.Points = make([]forecast.Quantiles, days), slices.Clone(whole.Points)
			for k := range days {
				median, p := parts[0][i][k], &fan.Points[k]
				fan.Quantiles[k] = forecast.Quantiles{P10: min(parts[1][i][k], median), P50: median,
					P90: max(parts[2][i][k], median)}
				p.Mean, p.Lo, p.Hi = median, min(parts[3][i][k], median), max(parts[4][i][k], median)
			}
			fans[i] = fan
		}
	}
	return fans, nil
}

// ofPartition returns a partition's part of its table's forecast, or nil if it is forecast independently.
func (v *volumes) ofPartition(t *table, days int, level float64) (*forecast.Fan, error) {
	for _, g := range v.groups {
		if n := slices.IndexFunc(g.members, func(i int) bool { return &v.tables[i] == t }); n >= 0 && v.decides(&g) {
			fans, err := v.distribute(make([]forecast.Fan, len(v.tables)), days, level, false)
			if err != nil {
				return nil, err
			}
			return &fans[g.members[n]], nil
		}
	}
	return nil, nil
}

// keySpan is a range of a partition key, as its distance from the present: in days for a time, in new rows for a number.
type keySpan struct{ from, until float64 }

// route sends a share of a table's new rows to the ranges of one partitioned table, or to one partition. Tables with
// the same span are subpartitions and get equal parts.
type route struct {
	share    float64
	timed    bool
	spans    map[keySpan][]int
	fallback []int // the default partition
}

// routes returns the routes of a group's new rows, with their recent shares. Ranges are used only if new rows follow
// them, because a key such as a tenant ID or a birth date does not advance with time.
func (v *volumes) routes(g *group) []*route {
	gains, gained := v.gains(g)
	byName, ranges := map[string]*route{}, v.rangesOf(g)
	var out []*route
	var astray float64
	for _, i := range g.members {
		if s, ok := v.spanOf(g, ranges[i]); ok && !ranges[i][0].Default {
			late := lateDays * max(gained/shareDays, 1)
			if ranges[i][0].Timed {
				late = lateDays
			}
			if s.until < -late || s.from > 1 {
				astray += gains[i]
			}
		}
	}

	for _, i := range g.members {
		s, ranged := v.spanOf(g, ranges[i])
		top := forecast.PartitionRange{Parent: v.tables[i].relation, Default: true}
		if ranged && (gained == 0 || astray <= 0.5) {
			top = ranges[i][0]
		}
		r := byName[top.Parent]
		if r == nil {
			r = &route{timed: top.Timed, spans: map[keySpan][]int{}}
			byName[top.Parent], out = r, append(out, r)
		}
		r.share += gains[i]
		if top.Default {
			r.fallback = append(r.fallback, i)
		} else if s.from < s.until {
			r.spans[s] = append(r.spans[s], i)
		}
	}
	return out
}

// gains returns each member's share of a group's recent growth, and that growth. Without growth, it returns the shares
// of the rows.
func (v *volumes) gains(g *group) (shares map[int]float64, gained float64) {
	shares = map[int]float64{}
	for _, i := range g.members {
		past := v.tables[i].past()
		before := 0.0 // all rows of a new partition are recent
		if at := len(past.Values) - 1 - shareDays; at >= 0 && measured(past.Values[at]) {
			before = past.Values[at]
		}
		shares[i] = max(0, v.tables[i].rows-before)
		gained += shares[i]
	}
	for _, i := range g.members {
		if gained > 0 {
			shares[i] /= gained
		} else {
			shares[i] = v.tables[i].rows / max(g.rows, 1)
		}
	}
	return shares, gained
}

// rangesOf returns the ranges that apply to each member of a group, outermost first.
func (v *volumes) rangesOf(g *group) map[int][]forecast.PartitionRange {
	members := map[string][]int{}
	for _, o := range v.groups {
		members[o.relation] = o.members
	}
	for _, i := range g.members {
		members[v.tables[i].relation] = []int{i}
	}
	ranges := slices.Clone(v.ranges)
	slices.SortStableFunc(ranges, func(a, b forecast.PartitionRange) int {
		return len(members[b.Parent]) - len(members[a.Parent])
	})
	out := map[int][]forecast.PartitionRange{}
	for _, r := range ranges {
		for _, i := range members[r.Partition] {
			out[i] = append(out[i], r)
		}
	}
	return out
}

// spanOf intersects a partition's ranges of the outermost key. It reports false if there are none, or if the key is a
// number whose last value is not known.
func (v *volumes) spanOf(g *group, ranges []forecast.PartitionRange) (keySpan, bool) {
	if len(ranges) == 0 {
		return keySpan{}, false
	}
	now, unit, known := float64(v.samples.at.Unix()), day.Seconds(), true
	if !ranges[0].Timed {
		key := g.relation + "." + ranges[0].Key
		now, known = v.samples.last(series.KeyLast.Of(key))
		now, unit = now+1, v.samples.keysPerRow(&g.table, key, now)
	}
	s := keySpan{math.Inf(-1), math.Inf(1)}
	for n, r := range ranges {
		if r.Key == ranges[0].Key && r.Default && n > 0 {
			return keySpan{}, known // its siblings get the rows
		}
		if r.Key == ranges[0].Key {
			s = keySpan{max(s.from, (r.From-now)/unit), min(s.until, (r.Until-now)/unit)}
		}
	}
	return s, known
}

// route returns the daily rows of a group's members, given the group's growth. Lost rows are taken from all members in
// proportion, except that time ranges lose their part from the oldest partition on.
func (v *volumes) route(g *group, routes []*route, growth []float64, overflow bool) map[int][]float64 {
	rows := map[int][]float64{}
	for _, i := range g.members {
		rows[i] = make([]float64, len(growth))
		for k, grown := range growth {
			rows[i][k] = v.tables[i].rows * (1 + min(grown, 0)/max(g.rows, 1))
		}
	}

	add := func(to []int, k int, amount float64) {
		for _, i := range to {
			rows[i][k] += max(amount, 0) / float64(len(to))
		}
	}

	for _, r := range routes {
		spans := slices.SortedFunc(maps.Keys(r.spans), func(a, b keySpan) int { return cmp.Compare(a.until, b.until) })
		rest := r.fallback
		if rest == nil && overflow && len(spans) > 0 {
			rest = r.spans[spans[len(spans)-1]]
		}
		for k, grown := range growth {
			if r.timed && grown < 0 {
				v.expire(r, spans, -grown/max(g.rows, 1), rows, k)
			}
			left := max(grown, 0)
			for _, s := range spans {
				amount := min(max(r.below(s.until, growth[:k+1])-r.below(s.from, growth[:k+1]), 0), left)
				add(r.spans[s], k, r.share*amount)
				left -= amount
			}
			add(rest, k, r.share*left)
		}
	}
	return rows
}

// expire sets the rows on day k of a route's partitions, which lose a share of their total in the order of spans.
func (v *volumes) expire(r *route, spans []keySpan, share float64, rows map[int][]float64, k int) {
	held, lost := make([]float64, len(spans)), 0.0
	for n, s := range spans {
		for _, i := range r.spans[s] {
			held[n] += v.tables[i].rows
		}
		lost += share * held[n]
	}
	for n, s := range spans {
		taken := min(lost, held[n])
		for _, i := range r.spans[s] {
			rows[i][k] = v.tables[i].rows * (1 - taken/max(held[n], 1))
		}
		lost -= taken
	}
}

// below returns the part of the total growth whose keys are below a distance from the present.
func (r *route) below(distance float64, growth []float64) float64 {
	last := growth[len(growth)-1]
	switch {
	case distance <= 0:
		return 0
	case !r.timed:
		return min(distance, last)
	case distance >= float64(len(growth)):
		return last
	}
	days, before := int(distance), 0.0
	if days > 0 {
		before = growth[days-1]
	}
	return before + (distance-float64(days))*(growth[days]-before)
}
