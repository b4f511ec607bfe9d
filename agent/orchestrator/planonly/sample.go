package planonly

import (
	"math"
	"slices"
)

// ANALYZE reads a sample, from which it lists the most common values and estimates the number of distinct ones. What it
// would find later is not what is there, but what this file computes.

// sampled is how many rows ANALYZE reads, and listed how many values it lists, at the default statistics target.
const (
	sampled = 30000
	listed  = 100
)

// keepCommon projects the most common values. Those of short-lived parents have company: for each hot parent of now there are as
// many as the parents have multiplied by, and the list takes the hottest of all. The keys of new ones are not known, so
// numbers between the new keys stand in for them.
func (c *Column) keepCommon(now *Column, m *move) {
	if m.lasting {
		c.Common, c.CommonFreqs = slices.Clone(now.Common), slices.Clone(now.CommonFreqs)
		return
	}
	size := max(listed, len(now.Common))
	c.Common, c.CommonFreqs = nil, nil
	copies := 1.0
	if m.parents {
		copies = math.Max(1, 1/m.old)
	}
	s := scales[c.Type]
	invent := m.parents && s.whole && !math.IsNaN(m.from)
	var due float64 // places in the list that copies take
	step := (m.to - m.from) / float64(size+1)
	for i, value := range now.Common {
		if due+1 > float64(size) {
			break
		}
		f := now.CommonFreqs[i] * m.old
		c.Common, c.CommonFreqs = append(c.Common, value), append(c.CommonFreqs, f)
		due += copies
		for invent && step >= 1 && float64(len(c.Common)) < math.Min(due, float64(size)) {
			c.Common = append(c.Common, s.format(m.from+step*float64(len(c.Common))))
			c.CommonFreqs = append(c.CommonFreqs, f)
		}
	}
}

// addDays lists the last of the new days, which have equal shares, among the most common values.
func (c *Column) addDays(m *move) {
	const day = 86400
	days := math.Floor((m.to - m.from) / day)
	share := (1 - m.old) * (1 - c.NullFraction) / days
	s := scales[c.Type]
	old := slices.IndexFunc(c.CommonFreqs, func(f float64) bool { return f < share })
	if old < 0 {
		old = len(c.CommonFreqs)
	}
	added := int(math.Min(days, float64(listed-old)))
	if added <= 0 {
		return
	}
	var values []string
	var freqs []float64
	for i := range added {
		values, freqs = append(values, s.format(m.to-float64(i)*day)), append(freqs, share)
	}
	c.Common = slices.Insert(c.Common, old, values...)
	c.CommonFreqs = slices.Insert(c.CommonFreqs, old, freqs...)
	n := min(len(c.Common), listed)
	c.Common, c.CommonFreqs = c.Common[:n], c.CommonFreqs[:n]
}

// setDistinct stores a number of distinct values as ANALYZE does: as a share of the rows if it is large.
func (c *Column) setDistinct(distinct, rows float64) {
	c.Distinct = math.Round(distinct)
	if distinct > 0.1*rows {
		c.Distinct = -distinct / rows
	}
}

// estimate is how many distinct keys of parents ANALYZE would find: from a sample of a large table it finds too few
// when some are much hotter than others. It has the estimator of Haas and Stokes (compute_scalar_stats in analyze.c).
func (c *Column) estimate(now *Column, m *move, distinct, rows float64) float64 {
	if !m.parents || rows <= sampled || len(now.CommonFreqs) == 0 {
		return distinct
	}
	var found, once float64
	rest, others := 1-c.NullFraction, distinct
	group := func(values, share float64) {
		expected := sampled * share
		found += values * (1 - math.Exp(-expected))
		once += values * expected * math.Exp(-expected)
	}
	for _, f := range now.CommonFreqs {
		copies := math.Min(1/m.old, others)
		group(copies, f*m.old)
		rest, others = rest-f*m.old*copies, others-copies
	}
	if others > 0 && rest > 0 {
		group(others, rest/others)
	}
	return sampled * found / (sampled - once + once*sampled/rows)
}

// dropUncommon leaves out what ANALYZE would not tell from the other values: it wants a count in its sample that is two
// standard deviations above the average (analyze_mcv_list in analyze.c).
func (c *Column) dropUncommon(distinct, rows float64) {
	sample := math.Min(rows, sampled)
	if distinct <= float64(len(c.Common)) || sample == rows {
		return
	}
	var sum float64
	for _, f := range c.CommonFreqs {
		sum += f
	}
	for n := len(c.Common); n > 0; n-- {
		f := c.CommonFreqs[n-1]
		sum -= f
		others := math.Max(1, distinct-float64(n-1))
		average := math.Max(0, 1-sum-c.NullFraction) / others
		deviation := math.Sqrt(sample * f * (1 - f) * (rows - sample) / (rows - 1))
		if f*sample > average*sample+2*deviation+0.5 {
			return
		}
		c.Common, c.CommonFreqs = c.Common[:n-1], c.CommonFreqs[:n-1]
	}
}
