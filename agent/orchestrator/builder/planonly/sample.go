package planonly

import (
	"math"
	"slices"
)

// ANALYZE derives the most common values and the distinct count from a sample, so its results differ from the true
// distribution. This file models that sampling.

// ANALYZE's sample size and MCV list length at the default statistics target.
const (
	sampleRows = 30000
	mcvLength  = 100
)

// keepCommon projects the most common values. For a foreign key to short-lived parents, the number of hot parents grows
// with the parent table, and the list keeps the hottest. The keys of new parents are unknown, so evenly spaced values
// in the new key range represent them.
func (c *Column) keepCommon(now *Column, m *columnTrend) {
	if m.lasting {
		c.Common, c.CommonFreqs = slices.Clone(now.Common), slices.Clone(now.CommonFreqs)
		c.diluteCommon(1 / m.old)
		return
	}
	size := max(mcvLength, len(now.Common))
	c.Common, c.CommonFreqs = nil, nil
	copies := 1.0
	if m.parents {
		copies = math.Max(1, 1/m.old)
	}

	s := scales[c.Type]
	invent := m.parents && s.whole && !math.IsNaN(m.from)
	var due float64 // list entries allotted so far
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

// diluteCommon lowers the frequencies in a full list of long-lived parents, which has no room for the new parents that
// become popular. Otherwise the rows per unlisted parent would fall as the table grows, whereas they really rise. The
// ratio of unlisted to listed rows follows the square root of the parents' growth, as fitted to real histories.
func (c *Column) diluteCommon(parentGrowth float64) {
	if len(c.Common) < mcvLength {
		return
	}

	unlisted := c.shareBelow(0) / (1 - c.NullFraction)
	for i := range c.CommonFreqs {
		c.CommonFreqs[i] /= 1 - unlisted + unlisted*math.Sqrt(parentGrowth)
	}
}

// addDays adds the latest new days, which have equal frequencies, to the most common values.
func (c *Column) addDays(m *columnTrend) {
	const day = 86400
	days := math.Floor((m.to - m.from) / day)
	share := (1 - m.old) * (1 - c.NullFraction) / days
	s := scales[c.Type]
	old := slices.IndexFunc(c.CommonFreqs, func(f float64) bool { return f < share })
	if old < 0 {
		old = len(c.CommonFreqs)
	}
	added := int(math.Min(days, float64(mcvLength-old)))
	if added <= 0 {
		return
	}
	for i := range added {
		c.Common = slices.Insert(c.Common, old+i, s.format(m.to-float64(i)*day))
		c.CommonFreqs = slices.Insert(c.CommonFreqs, old+i, share)
	}
	n := min(len(c.Common), mcvLength)
	c.Common, c.CommonFreqs = c.Common[:n], c.CommonFreqs[:n]
}

// setDistinct stores a distinct count like ANALYZE: a large count becomes a negative fraction of the rows.
func (c *Column) setDistinct(distinct, rows float64) {
	c.Distinct = math.Round(distinct)
	if distinct > 0.1*rows {
		c.Distinct = -distinct / rows
	}
}

// estimate returns the distinct count that ANALYZE would estimate for a foreign key. ANALYZE underestimates skewed
// columns of large tables. It uses the Haas and Stokes estimator (compute_scalar_stats in analyze.c).
func (c *Column) estimate(now *Column, m *columnTrend, distinct, rows float64) float64 {
	if !m.parents || rows <= sampleRows || len(now.CommonFreqs) == 0 {
		return distinct
	}
	var found, once float64
	rest, others := 1-c.NullFraction, distinct
	group := func(values, share float64) {
		expected := sampleRows * share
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
	return sampleRows * found / (sampleRows - once + once*sampleRows/rows)
}

// dropUncommon removes the values that ANALYZE would not list as common. It requires a sample count two standard
// deviations above the average (analyze_mcv_list in analyze.c).
func (c *Column) dropUncommon(distinct, rows float64) {
	sample := math.Min(rows, sampleRows)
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
