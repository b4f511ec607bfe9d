package sampler

import (
	"context"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/forecast/series"
)

// readBounds reads the limits that check constraints set.
func (s *Sampler) readBounds(ctx context.Context, b *batch) error {
	constraints, err := catalog.ColumnChecks(ctx, s.db, s.major(), s.objects)
	if err != nil {
		return fmt.Errorf("read check constraints: %w", err)
	}

	type key struct {
		measure series.Measure
		column  string
	}
	bounds := map[key]float64{}
	var order []key
	for _, on := range constraints {
		for _, c := range checks(on.Expression, on.Column) {
			k := key{c.measure, on.Table + "." + on.Column}
			before, again := bounds[k]
			if !again {
				order = append(order, k)
			}
			if !again || (c.measure == series.KeyCheckLower) == (c.bound > before) { // keep the tighter bound
				bounds[k] = c.bound
			}
		}
	}

	for _, k := range order {
		b.add(k.measure, k.column, bounds[k])
	}
	return nil
}

// readPartitions reads the ranges of partitions, and samples where the last one of each table ends.
func (s *Sampler) readPartitions(ctx context.Context, b *batch) error {
	ranges, err := catalog.PartitionRanges(ctx, s.db)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.ranges = ranges
	s.mu.Unlock()

	for tables := 0; len(ranges) > 0 && tables < s.objects; tables++ {
		first, end, hasDefault := ranges[0], math.Inf(-1), 0.0
		for ; len(ranges) > 0 && ranges[0].Parent == first.Parent; ranges = ranges[1:] {
			if ranges[0].Default {
				hasDefault = 1
			} else {
				end = max(end, ranges[0].Until)
			}
		}
		last := series.KeyPartitionEnd
		if first.Timed {
			last = series.KeyPartitionUntil
		}
		if first.TopLevel && !math.IsInf(end, 0) {
			b.add(last, first.Parent+"."+first.Key, end)
			b.add(series.KeyPartitionDefault, first.Parent+"."+first.Key, hasDefault)
		}
	}
	return nil
}

// check is an upper, lower or length bound that a constraint puts on a column.
type check struct {
	measure series.Measure
	bound   float64
}

// comparison matches a column, or its length, compared with a constant, as PostgreSQL prints check constraints.
var comparison = regexp.MustCompile(`^(length|char_length)?\(*("(?:[^"]|"")+"|\w+)\)*(?:::[a-z ]+)?\)* (<=|<|>=|>) \(*'?([^'()]+)'?(?:\)*(?:::[a-z ]+)?)*$`)

// checks extracts the bounds from a conjunction of comparisons. Dates are in seconds since 1970.
func checks(expr, column string) []check {
	if strings.Contains(expr, " OR ") {
		return nil
	}
	var out []check
	for _, part := range strings.Split(expr, " AND ") {
		part = strings.TrimLeft(strings.TrimSpace(part), "(")
		m := comparison.FindStringSubmatch(part)
		if m == nil || strings.ReplaceAll(strings.Trim(m[2], `"`), `""`, `"`) != column {
			continue
		}
		bound, ok := constant(m[4])
		if !ok {
			continue
		}

		measure := series.KeyCheckUpper
		switch {
		case m[3][0] == '>' && m[1] != "":
			continue // a minimum length is not a limit
		case m[3][0] == '>':
			measure = series.KeyCheckLower
		case m[1] != "":
			measure = series.KeyCheckLength
		}
		out = append(out, check{measure, bound})
	}
	return out
}

// constant parses a number or a time.
func constant(text string) (float64, bool) {
	if v, err := strconv.ParseFloat(text, 64); err == nil {
		return v, !math.IsInf(v, 0) && !math.IsNaN(v)
	}
	for _, layout := range []string{time.DateOnly, time.DateTime, "2006-01-02 15:04:05Z07"} {
		if at, err := time.Parse(layout, text); err == nil {
			return float64(at.Unix()), true
		}
	}
	return 0, false
}
