package planonly

import (
	"math"
	"slices"
)

// move is how the values of a column change until the horizon.
type move struct {
	distinct float64 // factor of the number of distinct values
	old      float64 // share of the later rows that have values of now
	kept     float64 // share of the rows of now that are still there; the oldest go first
	from, to float64 // where the new values lie; NaN if they lie as those of now
	parents  bool    // the values are keys of parents, and new parents have as many rows as those of now
	lasting  bool    // the parents go on getting children, so the most common ones keep their shares
	days     bool    // the values are days
}

// stays is the move of categories and measures.
func stays() *move { return &move{distinct: 1, old: 1, kept: 1, from: math.NaN()} }

// move finds out how a column's values change.
func (p *projector) move(t *Table, c *Column) *move {
	key := [3]string{t.Schema, t.Name, c.Name}
	if m := p.moves[key]; m != nil {
		return m
	}
	p.moves[key] = stays() // what refers to itself in the end
	m := p.reference(t, c)
	if m == nil {
		m = p.clock(t, c)
	}
	if m == nil {
		m = p.key(t, c)
	}
	if m == nil {
		m = p.drawn(t, c)
	}
	p.moves[key] = m
	return m
}

// reference follows the parent's column, as the replay of an instance with rows does. If the values lie in the order of
// the rows, parents get their children while they are young, and new parents have as many as those of now. Otherwise
// popular parents stay popular.
func (p *projector) reference(t *Table, c *Column) *move {
	for _, r := range t.References {
		i := slices.Index(r.Columns, c.Name)
		parent := p.tables[[2]string{r.Schema, r.Table}]
		if i < 0 || parent == nil || parent == t {
			continue
		}
		pc := parent.column(r.ParentColumns[i])
		if pc == nil {
			continue
		}
		m := *p.move(parent, pc)
		m.old, m.parents = math.Min(1, 1/m.distinct), true
		m.lasting = c.Correlation != nil && math.Abs(*c.Correlation) < 0.8
		// The more children there are for each parent, the more parents have any.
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

// clock is the move of a time that goes on: its highest value is near the present or after it. Rows that are added at
// the same rate as before, but not seen in the count, have taken the place of the oldest.
func (p *projector) clock(t *Table, c *Column) *move {
	if scales[c.Type].layout == "" {
		return nil
	}
	values := c.values()
	if len(values) == 0 {
		return nil
	}
	low, high := values.bounds()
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
	added := math.Max(then-now, math.Min(now*ahead/span, then))
	m := &move{old: 1 - added/then, kept: math.Min(1, (then-added)/now), from: high, to: math.Max(high, at) + ahead}
	m.days = c.Type == "date"
	m.distinct = m.kept + ahead/span
	if c.Distinct < 0 && !m.days {
		m.distinct = then / now
	}
	return m
}

// key is the move of unique values. Numbers go on after the highest; of others nothing is known but their count.
func (p *projector) key(t *Table, c *Column) *move {
	if c.Distinct > -0.999*(1-c.NullFraction) && !t.unique(c.Name) {
		return nil
	}
	growth := p.growth(t)
	m := &move{distinct: growth, old: 1, kept: 1, from: math.NaN()}
	if !scales[c.Type].whole || growth <= 1 {
		return m
	}
	if values := c.values(); len(values) > 0 {
		low, high := values.bounds()
		m.old, m.from, m.to = 1/growth, high, high+(high-low)*(growth-1)
	}
	return m
}

// unique reports whether a column alone is a key.
func (t *Table) unique(column string) bool {
	return slices.ContainsFunc(t.Indexes, func(x Index) bool {
		return x.Unique && len(x.Columns) == 1 && x.Columns[0] == column
	})
}

// drawn is the move of everything else. Few values are categories and stay. Many are taken as drawn at random from a
// range that is larger than what was seen, unless they lie in the order of the rows: such numbers go on.
func (p *projector) drawn(t *Table, c *Column) *move {
	m := stays()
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

// draws is how many draws were made for each possible value if that share of the draws was distinct: the solution x of
// (1 - exp(-x)) / x = share.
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

// column projects the statistics of one column.
func (p *projector) column(t *Table, c *Column, now, then float64) Column {
	out := *c
	if now == 0 || then == 0 || now == then && p.to.At.Equal(p.from.At) {
		return out
	}
	m := p.move(t, c)
	distinct := math.Min(c.count(now)*m.distinct, then*(1-c.NullFraction))
	if c.Distinct <= -0.999*(1-c.NullFraction) && m.distinct >= 0.999*then/now {
		distinct = -c.Distinct * then
	}
	out.setDistinct(distinct, then)
	all := c.values()
	out.keepCommon(c, m)
	if m.days && !math.IsNaN(m.from) {
		out.addDays(m)
	}
	if estimated := out.estimate(c, m, distinct, then); estimated < distinct {
		distinct = estimated
		out.setDistinct(distinct, then)
	}
	out.dropUncommon(distinct, then)
	if math.IsNaN(m.from) || len(all) == 0 {
		return out
	}
	later := all.youngest(m.kept, m.old*(1-c.NullFraction))
	later = append(later, stretch{m.from, m.to, (1 - m.old) * (1 - c.NullFraction)})
	s := scales[c.Type]
	for _, v := range out.Common { // the histogram is of the others
		x, _ := s.parse(v)
		later = slices.DeleteFunc(later, func(r stretch) bool { return r.from == x && r.to == x })
	}
	out.Histogram = nil
	if distinct > float64(len(out.Common)+1) {
		out.Histogram = later.histogram(int(math.Min(distinct-float64(len(out.Common)), listed+1)), s)
	}
	return out
}
