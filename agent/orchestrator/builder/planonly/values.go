package planonly

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// scale converts between float64 and the text of a numeric or date/time type. Times are in seconds.
type scale struct {
	layout string // time layout; empty for numbers
	whole  bool
	limit  float64 // integer maximum; keys may run out before the horizon
}

var scales = map[string]scale{
	"smallint": {whole: true, limit: math.MaxInt16}, "integer": {whole: true, limit: math.MaxInt32},
	"bigint":  {whole: true, limit: math.MaxInt64 - 1023}, // the largest that float64 represents exactly
	"numeric": {}, "real": {}, "double precision": {}, "date": {layout: "2006-01-02"},
	"timestamp without time zone": {layout: "2006-01-02 15:04:05.999999"},
	"timestamp with time zone":    {layout: "2006-01-02 15:04:05.999999Z07"},
}

func (s scale) parse(value string) (float64, bool) {
	if s.layout == "" {
		v, err := strconv.ParseFloat(value, 64)
		return v, err == nil && !math.IsInf(v, 0) && !math.IsNaN(v)
	}
	t, err := time.Parse(s.layout, value)
	return float64(t.UnixMicro()) / 1e6, err == nil
}

func (s scale) format(v float64) string {
	switch {
	case s.layout != "":
		return time.UnixMicro(int64(v * 1e6)).UTC().Format(strings.Replace(s.layout, "Z07", "+00", 1))
	case s.whole:
		return strconv.FormatFloat(math.Round(min(max(v, -s.limit), s.limit)), 'f', 0, 64)
	}
	return strconv.FormatFloat(v, 'f', -1, 64)
}

// valueRange is a fraction of the rows whose values are uniform in [from, to].
type valueRange struct{ from, to, share float64 }

type distribution []valueRange

// values returns the distribution of a column. It is empty if the type has no scale or the column has no statistics.
func (c *Column) values() distribution {
	s, ok := scales[c.Type]
	if !ok {
		return nil
	}

	var all distribution
	rest := 1 - c.NullFraction
	for i, v := range c.Common {
		x, ok := s.parse(v)
		if !ok || i >= len(c.CommonFreqs) {
			return nil
		}
		all = append(all, valueRange{x, x, c.CommonFreqs[i]})
		rest -= c.CommonFreqs[i]
	}

	for i := 1; i < len(c.Histogram); i++ {
		from, ok1 := s.parse(c.Histogram[i-1])
		to, ok2 := s.parse(c.Histogram[i])
		if !ok1 || !ok2 {
			return nil
		}
		all = append(all, valueRange{from, to, math.Max(0, rest) / float64(len(c.Histogram)-1)})
	}
	slices.SortStableFunc(all, func(a, b valueRange) int { return cmp.Compare(a.from, b.from) })
	return all
}

func (d distribution) bounds() (low, high float64) {
	low, high = math.Inf(1), math.Inf(-1)
	for _, s := range d {
		low, high = math.Min(low, s.from), math.Max(high, s.to)
	}
	return low, high
}

func (d distribution) total() (share float64) {
	for _, r := range d {
		share += r.share
	}
	return share
}

// youngest keeps the given share of the rows with the highest values, and scales their total to weight.
func (d distribution) youngest(share, weight float64) distribution {
	total := d.total()
	if total == 0 || share <= 0 {
		return nil
	}
	skip := total * (1 - math.Min(share, 1))
	var out distribution
	for _, s := range d {
		if s.share <= skip {
			skip -= s.share
			continue
		}
		s.from += (s.to - s.from) * skip / s.share
		s.share -= skip
		skip = 0
		s.share *= weight / (total * math.Min(share, 1))
		out = append(out, s)
	}
	return out
}

// histogram returns the bounds of an equal-frequency histogram.
func (d distribution) histogram(bounds int, s scale) []string {
	total := d.total()
	if total <= 0 || bounds < 2 {
		return nil
	}
	out := make([]string, 0, bounds)
	var passed float64
	i := 0
	for k := range bounds {
		wanted := total * float64(k) / float64(bounds-1)
		for i < len(d)-1 && passed+d[i].share < wanted-1e-12*total {
			passed += d[i].share
			i++
		}
		part := 0.0
		if d[i].share > 0 {
			part = math.Min(1, math.Max(0, (wanted-passed)/d[i].share))
		}
		out = append(out, s.format(d[i].from+(d[i].to-d[i].from)*part))
	}
	return out
}
