package chart

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/forecast"
)

// suffixes are in descending order.
var suffixes = []struct {
	size   float64
	suffix string
}{{1e12, "T"}, {1e9, "G"}, {1e6, "M"}, {1e3, "k"}}

// number formats a value in at most eight characters, with the suffixes k, M, G and T.
func number(v float64) string {
	if v == 0 {
		return "0"
	}
	abs := math.Abs(v)
	if abs >= 1e15 || abs < 1e-3 {
		return strconv.FormatFloat(v, 'e', 1, 64)
	}
	for _, u := range suffixes {
		if abs >= 0.9995*u.size {
			return short(v/u.size) + u.suffix
		}
	}
	return short(v)
}

// short formats a value below 1000 with about three digits.
func short(v float64) string {
	digits := 0
	switch abs := math.Abs(v); {
	case abs < 0.1:
		digits = 4
	case abs < 10:
		digits = 2
	case abs < 100:
		digits = 1
	}
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'f', digits, 64), 64)
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}

// values returns each row's label. Round values label their nearest rows.
func (c *canvas) values() []string {
	out := make([]string, c.rows)
	n := math.Round((c.hi - c.lo) / c.step)
	if !(n >= 1 && n <= float64(c.rows)) {
		// The range overflows, or is too narrow for its magnitude.
		out[0], out[c.rows-1] = number(c.hi), number(c.lo)
		return out
	}

	values := axisTicks(c.lo, c.step, int(n))
	compact := strings.NewReplacer(" bytes", "B", " ", "")
	for i, text := range axisLabels(values, c.step, c.unit) {
		if len(text) > c.width/2 {
			text = Label(values[i], c.unit)
		}
		out[c.row(values[i])] = compact.Replace(text)
	}
	return out
}

// tick is a tick spacing on the time axis, in months or as a duration.
type tick struct {
	months int
	span   time.Duration
	layout string
}

// Label layouts, by resolution.
const (
	byDay    = "2006-01-02"
	byMinute = "2006-01-02 15:04"
	bySecond = "01-02 15:04:05"
)

const day = 24 * time.Hour

// ticks lists the candidate spacings. The narrowest whose labels fit is used. Weeks begin on Monday.
var ticks = []tick{
	{0, time.Second, bySecond}, {0, 10 * time.Second, bySecond}, {0, time.Minute, byMinute},
	{0, 5 * time.Minute, byMinute}, {0, 15 * time.Minute, byMinute}, {0, time.Hour, byMinute},
	{0, 3 * time.Hour, byMinute}, {0, 6 * time.Hour, byMinute}, {0, 12 * time.Hour, byMinute}, {0, day, byDay},
	{0, 2 * day, byDay}, {0, 7 * day, byDay}, {0, 14 * day, byDay}, {1, 0, byDay},
	{2, 0, byDay}, {3, 0, byDay}, {6, 0, byDay}, {12, 0, byDay}, {24, 0, byDay}, {60, 0, byDay}, {120, 0, byDay},
	{600, 0, byDay}, {1200, 0, byDay}, {12000, 0, byDay},
}

// before returns the last tick at or before a time.
func (k tick) before(at time.Time) time.Time {
	if k.months > 0 {
		m := at.Year()*12 + int(at.Month()) - 1
		return time.Date(0, time.Month(m-m%k.months+1), 1, 0, 0, 0, 0, time.UTC)
	}
	return at.Truncate(k.span) // Truncate counts from year 1, which began on a Monday
}

// dates returns the time axis, with ticks at round dates, and the line of labels below it. Series without dates are
// labeled with step numbers.
func (c *canvas) dates(columns []column, f forecast.Result) (axis, dates string) {
	line, below := []rune(strings.Repeat("─", len(columns))), []rune(strings.Repeat(" ", c.width))
	put := func(x int, text string) {
		if at := c.labelWidth + 1 + x; at+len(text) <= len(below) {
			line[x] = '┬'
			copy(below[at:], []rune(text))
		}
	}

	fits := slices.IndexFunc(ticks, func(k tick) bool {
		at := marks(columns, k)
		return len(at) > 0 && apart(at, len(k.layout)+2)
	})

	switch first := columns[0].from; {
	case first.Year() <= 1:
		for x := 0; x < len(columns); x += 22 {
			put(x, fmt.Sprintf("+%d", stepOf(columns, x, f)))
		}
	case fits < 0: // the range contains no round date
		put(0, first.Format(byMinute))
	default:
		k := ticks[fits]
		for _, x := range minor(columns, k) {
			line[x] = '┴'
		}
		for _, x := range marks(columns, k) {
			put(x, k.before(end(columns, x)).Format(k.layout))
		}
	}
	return string(line), strings.TrimRight(string(below), " ")
}

// end returns the last instant of a column.
func end(columns []column, x int) time.Time {
	if x+1 < len(columns) {
		return columns[x+1].from.UTC().Add(-1)
	}
	return columns[x].from.UTC()
}

// marks returns the columns that contain a tick.
func marks(columns []column, k tick) []int {
	var out []int
	for x := range columns {
		if !k.before(end(columns, x)).Before(columns[x].from.UTC()) {
			out = append(out, x)
		}
	}
	return out
}

// minor returns unlabeled ticks that evenly subdivide the given spacing, as densely as fits.
func minor(columns []column, of tick) []int {
	for _, k := range ticks {
		even := k.months > 0 && of.months > 0 && of.months%k.months == 0 || k.span > 0 && of.span > 0 &&
			of.span%k.span == 0
		if at := marks(columns, k); even && apart(at, 4) {
			return at
		}
	}
	return nil
}

// apart reports whether all ticks are at least room columns apart.
func apart(at []int, room int) bool {
	for i := 1; i < len(at); i++ {
		if at[i]-at[i-1] < room {
			return false
		}
	}
	return true
}

// stepOf returns a column's offset from the first, in forecast steps or else in columns.
func stepOf(columns []column, x int, f forecast.Result) int {
	if f.Series.Step > 0 {
		return int(columns[x].from.Sub(columns[0].from) / f.Series.Step)
	}
	return x
}
