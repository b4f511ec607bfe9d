package planonly

import (
	"math"
	"slices"
)

// columnTrend describes how the values of a column change until the horizon.
type columnTrend struct {
	distinct float64 // growth factor of the number of distinct values
	old      float64 // fraction of the future rows that have today's values
	kept     float64 // fraction of today's rows that remain; the oldest are deleted first
	from, to float64 // range of the new values; NaN if they follow today's distribution
	parents  bool    // foreign key; new parents get as many children as existing parents have
	lasting  bool    // old parents keep gaining children, so common values stay common
	days     bool    // the column has type date
}

// constantTrend returns the trend for a column whose distribution does not change.
func constantTrend() *columnTrend {
	return &columnTrend{distinct: 1, old: 1, kept: 1, from: math.NaN()}
}

func (p *projector) trend(t *Table, c *Column) *columnTrend {
	key := [3]string{t.Schema, t.Name, c.Name}
	if m := p.trends[key]; m != nil {
		return m
	}
	p.trends[key] = constantTrend() // breaks reference cycles
	for _, derive := range []func(*Table, *Column) *columnTrend{p.reference, p.clock, p.key, p.sampledTrend} {
		if m := derive(t, c); m != nil {
			p.trends[key] = m
			break
		}
	}
	return p.trends[key]
}

// reference derives the trend of a foreign key from the parent column, consistently with how full instances generate
// rows. If the values correlate with the row order, parents get their children soon after they are created, and new
// parents get as many as today's. Otherwise popular parents stay popular.
func (p *projector) reference(t *Table, c *Column) *columnTrend {
	for _, r := range t.References {
		i := slices.Index(r.Columns, c.Name)
		parent := p.tables.target(&r)
		if i < 0 || parent == nil {
			continue
		}

		pc := parent.Column(r.ParentColumns[i])
		if pc == nil {
			continue
		}
		m := *p.trend(parent, pc)
		m.old, m.parents = math.Min(1, 1/m.distinct), true
		m.lasting = c.Correlation != nil && math.Abs(*c.Correlation) < 0.8

		// As the number of children per parent grows, fewer parents have no children.
		now, then := p.rows(t)
		parents := pc.count(parent.Size.Rows)
		if with := c.count(now); with < parents && with > 0 && now > 0 {
			perParent := then / now / m.distinct
			with /= parents
			m.distinct *= (1 - math.Pow(1-with, perParent)) / with
		}
		return &m
	}
	return nil
}

// clock returns the trend of a timestamp column whose maximum is near or after the present. If the forecast row count grows
// at less than half of the past rate, the oldest rows are assumed to be deleted; without growth, at the whole past rate.
// A partition by time instead keeps its rows, and receives new ones only until its range ends.
func (p *projector) clock(t *Table, c *Column) *columnTrend {
	if scales[c.Type].layout == "" {
		return nil
	}
	low, high := c.values().bounds() // the span is negative without values
	at := float64(p.from.At.Unix())
	ahead := p.to.At.Sub(p.from.At).Seconds()
	span := high - low
	if span <= 0 || high < at-math.Max(0.1*span, 86400) {
		return nil
	}

	now, then := p.rows(t)
	if now == 0 || then == 0 || ahead <= 0 {
		return nil
	}

	growth := max(then-now, 0)
	added := max(growth, min(now*ahead/span-growth, then))
	to := max(high, at) + ahead
	if bounded := p.timePartition(t); bounded != nil {
		if then <= now {
			return &columnTrend{distinct: then / now, old: 1, kept: then / now, from: high, to: high}
		}
		last := bounded.Until - 1
		if c.Name != bounded.TimeKey {
			last += max(high-at, 0) // a column such as expires_at stays ahead of the key
		}
		added, to = then-now, max(high, min(to, last))
		ahead = to - high
	}

	m := &columnTrend{old: 1 - added/then, kept: math.Min(1, (then-added)/now), from: high, to: to}
	m.days = c.Type == "date"
	m.distinct = m.kept + ahead/span
	if c.Distinct < 0 && !m.days {
		m.distinct = then / now
	}
	return m
}

// timePartition returns the table or its nearest ancestor that has an upper bound in time, or nil.
func (p *projector) timePartition(t *Table) *Table {
	for ; t != nil && t.Parent != nil; t = p.tables.target(t.Parent) {
		if t.Until != 0 {
			return t
		}
	}
	return nil
}

// key returns the trend of a unique column. Integers continue after the maximum. For other types only the distinct count
// changes.
func (p *projector) key(t *Table, c *Column) *columnTrend {
	if c.Distinct > -0.999*(1-c.NullFraction) && !t.unique(c.Name) {
		return nil
	}
	growth := p.growth(t)
	m := &columnTrend{distinct: growth, old: 1, kept: 1, from: math.NaN()}
	if !scales[c.Type].whole || growth <= 1 {
		return m
	}
	if values := c.values(); len(values) > 0 {
		low, high := values.bounds()
		m.old, m.from, m.to = 1/growth, high, high+(high-low)*(growth-1)
	}
	return m
}

func (t *Table) unique(column string) bool {
	return slices.ContainsFunc(t.Indexes, func(x Index) bool {
		return x.Unique && len(x.Columns) == 1 && x.Columns[0] == column
	})
}

// sampledTrend returns the trend of any other column. A column with few distinct values keeps them. Otherwise the
// values are modeled as random draws from a larger set, except that integers that correlate with the row order keep
// increasing.
func (p *projector) sampledTrend(t *Table, c *Column) *columnTrend {
	m := constantTrend()
	now, then := p.rows(t)
	if c.Distinct >= 0 || now == 0 || then <= now {
		return m
	}
	seen := -c.Distinct / math.Max(1-c.NullFraction, 1e-9)
	if c.Correlation != nil && math.Abs(*c.Correlation) > 0.95 && scales[c.Type].whole {
		m.distinct = then / now
		low, high := c.values().bounds()
		m.old, m.from, m.to = now/then, high, high+(high-low)*(then/now-1)
		return m
	}
	perValue := draws(seen)
	m.distinct = (1 - math.Exp(-perValue*then/now)) / (1 - math.Exp(-perValue))
	return m
}

// draws estimates x, the number of random draws per possible value, from share, the ratio of distinct values to draws.
// It solves (1 - exp(-x)) / x = share.
func draws(share float64) float64 {
	low, high := 1e-9, 1e3
	for range 60 {
		if mid := (low + high) / 2; (1-math.Exp(-mid))/mid > share {
			low = mid
		} else {
			high = mid
		}
	}
	return low
}

func (p *projector) column(t *Table, c *Column, now, then float64) Column {
	out := *c
	if now == 0 || then == 0 || now == then && p.to.At.Equal(p.from.At) {
		return out
	}

	m := p.trend(t, c)
	distinct := math.Min(c.count(now)*m.distinct, then*(1-c.NullFraction))
	if c.Distinct <= -0.999*(1-c.NullFraction) && m.distinct >= 0.999*then/now {
		distinct = -c.Distinct * then
	}
	out.setDistinct(distinct, then)
	all := c.values()
	out.keepCommon(c, m)
	if m.lasting {
		// Only a parent's first children follow the order of the keys, so more children per parent weaken the order.
		perParent := max(1, m.old*then/now)
		out.Correlation = new(*c.Correlation / math.Sqrt(perParent))
	}
	if m.days && !math.IsNaN(m.from) {
		out.addDays(m)
	}

	// Today's count already has the bias of sampling, so only the increase of that bias applies.
	bias := c.estimate(c, &columnTrend{old: 1, parents: m.parents}, c.count(now), now) / max(c.count(now), 1)
	if estimated := out.estimate(c, m, distinct, then) / min(bias, 1); estimated < distinct {
		distinct = estimated
		out.setDistinct(distinct, then)
	}
	out.dropUncommon(distinct, then)
	if math.IsNaN(m.from) || len(all) == 0 {
		return out
	}

	later := all.youngest(m.kept, m.old*(1-c.NullFraction))
	later = append(later, valueRange{m.from, m.to, (1 - m.old) * (1 - c.NullFraction)})
	s := scales[c.Type]
	for _, v := range out.Common { // the histogram excludes the most common values
		x, _ := s.parse(v)
		later = slices.DeleteFunc(later, func(r valueRange) bool { return r.from == x && r.to == x })
	}
	out.Histogram = nil
	if distinct > float64(len(out.Common)+1) {
		out.Histogram = later.histogram(int(math.Min(distinct-float64(len(out.Common)), mcvLength+1)), s)
	}
	return out
}
