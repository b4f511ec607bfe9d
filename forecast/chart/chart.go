// Package chart draws a series and its forecast as plain text, for the SQL function foreshadow.chart, without colors or
// cursor movements. It also lays out SVG charts for the console and for reports.
package chart

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"foreshadow/forecast"
)

// Chart symbols, which are distinguishable without color.
const (
	historyMark  = '•'
	spanMark     = '│' // range of the history within one column
	medianMark   = '━'
	intervalMark = '░'
	nowMark      = '┊'
)

// Chart sizes are clamped to these limits.
const (
	minWidth, maxWidth   = 30, 400
	minHeight, maxHeight = 6, 200
)

// Draw plots the recent history, the median and the interval, with labeled axes. The history is limited to twice the
// forecast's length or two thirds of the width, whichever is more. width and height are in characters and include the
// labels and the legend. Missing values are left blank. The output is deterministic, and every line ends in a newline.
func Draw(history forecast.Series, f forecast.Result, width, height int) string {
	c := &canvas{width: min(max(width, minWidth), maxWidth), height: min(max(height, minHeight), maxHeight)}
	c.unit = history.Unit
	c.labelWidth = minLabelWidth
	columns := c.columns(history, f)
	if len(columns) == 0 {
		return title(history, f) + "\n(no values to draw)\n"
	}
	c.frame(columns)

	// The labels depend on the range of the values, and long ones leave room for fewer columns.
	for _, label := range c.values() {
		c.labelWidth = max(c.labelWidth, len(label)+1)
	}
	columns = c.columns(history, f)
	return cut(title(history, f), c.width) + "\n" + c.render(columns, f)
}

func title(s forecast.Series, f forecast.Result) string {
	var words []string
	if name := cmp.Or(s.ID, f.Series.ID); name != "" {
		words = append(words, clean(name))
	}
	if s.Unit != "" {
		words = append(words, "["+clean(s.Unit)+"]")
	}
	if f.Model != "" {
		words = append(words, "model "+clean(f.Model))
	}
	if b := f.Backtest; b.Origins > 0 && !math.IsNaN(b.Skill) {
		coverage := "unknown"
		if !math.IsNaN(b.Coverage) {
			coverage = fmt.Sprintf("%.0f %%", 100*b.Coverage)
		}
		words = append(words, fmt.Sprintf("backtest skill %.2f, coverage %s", b.Skill, coverage))
	}
	return strings.Join(words, "  ")
}

// clean replaces control characters.
func clean(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, s)
}

// column is one character column of the plot.
type column struct {
	past           bool
	lo, mean, hi   float64 // minimum, mean and maximum; NaN if nothing was measured
	from           time.Time
	firstOfForward bool
}

// canvas is the plot's geometry.
type canvas struct {
	width, height int
	rows          int // height of the plot area
	lo, hi        float64
	step          float64 // distance between value labels
	unit          string
	labelWidth    int // width of the value labels, with the space after them
}

const minLabelWidth = 9

// columns divides the history and the forecast into plot columns.
func (c *canvas) columns(s forecast.Series, f forecast.Result) []column {
	room, ahead := c.width-c.labelWidth-2, len(f.Points)
	first := slices.IndexFunc(s.Values, forecast.Finite)
	if first < 0 && ahead == 0 {
		return nil
	} else if first < 0 {
		first = len(s.Values)
	}
	if ahead > 0 {
		first = max(first, len(s.Values)-max(2*ahead, room*2/3))
	}

	values := s.Values[first:]
	total := len(values) + ahead
	room = min(room, total)
	back := min(max((len(values)*room+total/2)/total, min(1, len(values))), room-min(1, ahead))
	out := make([]column, 0, room)
	for i := range back {
		from, to := i*len(values)/back, (i+1)*len(values)/back
		out = append(out, past(values[from:to], s.Start.Add(time.Duration(first+from)*s.Step)))
	}

	for i := range room - back {
		from, to := i*ahead/(room-back), (i+1)*ahead/(room-back)
		out = append(out, forward(f.Points[from:to], i == 0))
	}
	connect(out)
	return out
}

// connect extends each history column to the previous one, so that steep changes form a continuous line.
func connect(columns []column) {
	for i := len(columns) - 1; i > 0; i-- {
		a, b := columns[i-1], &columns[i]
		if a.past && b.past && forecast.Finite(a.mean) && forecast.Finite(b.mean) {
			b.lo, b.hi = min(b.lo, a.mean), max(b.hi, a.mean)
		}
	}
}

func past(values []float64, from time.Time) column {
	values = slices.DeleteFunc(slices.Clone(values), func(v float64) bool { return !forecast.Finite(v) })
	if len(values) == 0 {
		return column{past: true, from: from, lo: math.NaN(), mean: math.NaN(), hi: math.NaN()}
	}
	col := column{past: true, from: from, lo: slices.Min(values), hi: slices.Max(values)}
	for i, v := range values {
		col.mean += (v - col.mean) / float64(i+1)
	}
	return col
}

func forward(points []forecast.Point, first bool) column {
	col := column{from: points[0].At, lo: math.Inf(1), hi: math.Inf(-1), firstOfForward: first}
	for i, p := range points {
		col.lo, col.hi = min(col.lo, p.Lo), max(col.hi, p.Hi)
		col.mean += (p.Mean - col.mean) / float64(i+1)
	}
	if !forecast.Finite(col.lo) || !forecast.Finite(col.hi) {
		col.lo, col.hi = col.mean, col.mean
	}
	return col
}

// frame sets the value range and the number of rows.
func (c *canvas) frame(columns []column) {
	c.rows = c.height - 4 // title, axis, dates, legend
	c.lo, c.hi = math.Inf(1), math.Inf(-1)
	for _, col := range columns {
		if forecast.Finite(col.lo) && forecast.Finite(col.hi) {
			c.lo, c.hi = min(c.lo, col.lo), max(c.hi, col.hi)
		}
	}
	c.lo, c.hi, c.step = Scale(c.lo, c.hi, c.rows/rowsPerLabel, c.unit)
}

const rowsPerLabel = 2

// row returns a value's line, counted from the top.
func (c *canvas) row(v float64) int {
	share := v/2/(c.hi/2-c.lo/2) - c.lo/2/(c.hi/2-c.lo/2)
	return c.rows - 1 - int(math.Round(min(max(share, 0), 1)*float64(c.rows-1)))
}

func (c *canvas) render(columns []column, f forecast.Result) string {
	grid := make([][]rune, c.rows)
	for i := range grid {
		grid[i] = slices.Repeat([]rune{' '}, len(columns))
	}
	for x, col := range columns {
		c.mark(grid, x, col)
	}
	var b strings.Builder
	labels := c.values()
	for i, line := range grid {
		axis := "│"
		if labels[i] != "" {
			axis = "┤"
		}
		b.WriteString(strings.TrimRight(fmt.Sprintf("%*s %s%s", c.labelWidth-1, labels[i], axis, string(line)), " ") + "\n")
	}
	ticks, dates := c.dates(columns, f)
	return b.String() + strings.Repeat(" ", c.labelWidth) + "└" + ticks + "\n" + dates + "\n" + cut(legend(f), c.width) + "\n"
}

func (c *canvas) mark(grid [][]rune, x int, col column) {
	if !forecast.Finite(col.mean) {
		return
	}
	if col.firstOfForward {
		for _, line := range grid {
			line[x] = nowMark
		}
	}
	between, at := intervalMark, medianMark
	if col.past {
		between, at = spanMark, historyMark
	}
	for y := c.row(col.hi); y <= c.row(col.lo); y++ {
		grid[y][x] = between
	}
	grid[c.row(col.mean)][x] = at
}

func legend(f forecast.Result) string {
	if len(f.Points) == 0 {
		return fmt.Sprintf("%c history", historyMark)
	}
	begins := "forecast"
	if at := f.Points[0].At; at.Year() > 1 {
		layout := byDay
		if f.Series.Step < day {
			layout = byMinute
		}
		begins += " from " + at.UTC().Format(layout)
	}
	return fmt.Sprintf("%c history  %c %s  %c median  %c %g %% interval", historyMark, nowMark, begins, medianMark,
		intervalMark, f.Level)
}

func cut(s string, width int) string {
	if utf8.RuneCountInString(s) <= width {
		return s
	}
	return string([]rune(s)[:width-1]) + "…"
}
