package console

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"foreshadow/forecast/chart"
)

type point struct {
	at    time.Time
	value float64
}

// chartLines holds the data of a chart. capacity is NaN if there is none.
type chartLines struct {
	unit                                string
	capacity                            float64
	now                                 time.Time
	history, low, median, high, earlier []point
}

// chartSize is a chart's size in pixels and the number of ticks on its axes.
type chartSize struct{ width, height, left, values, dates int }

// Charts are drawn separately for wide and narrow windows, so that the text size is the same in both.
var (
	wide   = chartSize{960, 340, 64, 5, 7}
	narrow = chartSize{360, 260, 50, 4, 3}
)

// Plot margins: for a limit's label above, the dates below and half a label at the side.
const (
	above  = 18
	below  = 26
	beside = 10
)

// plot is a chart as the template needs it: SVG paths and labeled marks.
type plot struct {
	Width, Height, Left, Right, Top, Bottom int
	Band, History, Median, Earlier          string
	Values, Dates                           []mark
	Capacity, Today                         *mark
	Last                                    *mark // end of the history
	from, to                                time.Time
	lo, hi                                  float64
}

type mark struct {
	X, Y string
	Text string
}

// maxCapacityRatio is the largest multiple of the maximum value at which a capacity is still drawn.
const maxCapacityRatio = 2.5

// plot lays out the chart, or returns nil if there is nothing to draw.
func (d chartLines) plot(f chartSize) *plot {
	p := &plot{Width: f.width, Height: f.height, Left: f.left, Right: f.width - beside, Top: above, Bottom: f.height - below}
	p.lo, p.hi = math.Inf(1), math.Inf(-1)
	for _, line := range [][]point{d.history, d.low, d.high, d.earlier} {
		for _, q := range line {
			if math.IsNaN(q.value) || math.IsInf(q.value, 0) {
				continue
			}
			p.lo, p.hi = min(p.lo, q.value), max(p.hi, q.value)
			if p.from.IsZero() || q.at.Before(p.from) {
				p.from = q.at
			}
			if q.at.After(p.to) {
				p.to = q.at
			}
		}
	}
	if !p.from.Before(p.to) {
		return nil
	}
	near := d.capacity >= p.lo && d.capacity <= maxCapacityRatio*p.hi
	if near {
		p.hi = max(p.hi, d.capacity)
	}
	var step float64
	p.lo, p.hi, step = chart.Scale(p.lo, p.hi, f.values, d.unit)
	for i := range min(int(math.Round((p.hi-p.lo)/step)), 2*f.values) + 1 {
		v := p.lo + float64(i)*step
		text := chart.Tick(v, step, d.unit)
		p.Values = append(p.Values, mark{Y: p.y(v), Text: text})
		p.Left = max(p.Left, 14+7*utf8.RuneCountInString(text))
	}
	for _, date := range chart.Dates(p.from, p.to, f.dates) {
		p.Dates = append(p.Dates, mark{X: p.x(date.At), Text: date.Text})
	}
	if near {
		p.Capacity = &mark{Y: p.y(d.capacity), Text: "limit " + exact(d.unit, strconv.FormatFloat(d.capacity, 'f', -1, 64))}
	}
	if d.now.After(p.from) && d.now.Before(p.to) {
		p.Today = &mark{X: p.x(d.now)}
	}
	p.lines(d)
	return p
}

func (p *plot) lines(d chartLines) {
	p.History, p.Median, p.Earlier = p.path(d.history), p.path(d.median), p.path(d.earlier)
	if band := p.path(d.high); band != "" {
		low := slices.Clone(d.low)
		slices.Reverse(low)
		p.Band = band + "L" + strings.TrimPrefix(p.path(low), "M") + "Z"
	}
	if n := len(d.history); n > 0 && !math.IsNaN(d.history[n-1].value) {
		p.Last = &mark{X: p.x(d.history[n-1].at), Y: p.y(d.history[n-1].value)}
	}
}

// path joins points, thinned to about one per 1.5 pixels, and leaves gaps for missing values.
func (p *plot) path(line []point) string {
	var b strings.Builder
	by, next := max(1, len(line)*3/2/(p.Right-p.Left)), "M"
	for i, q := range line {
		if i%by != 0 && i != len(line)-1 {
			continue
		}
		if math.IsNaN(q.value) || math.IsInf(q.value, 0) {
			next = "M"
			continue
		}
		b.WriteString(next + p.x(q.at) + " " + p.y(q.value))
		next = "L"
	}
	return b.String()
}

func (p *plot) x(at time.Time) string {
	return pixel(float64(p.Left) + at.Sub(p.from).Seconds()/p.to.Sub(p.from).Seconds()*float64(p.Right-p.Left))
}

func (p *plot) y(v float64) string {
	return pixel(float64(p.Bottom) - (v/2-p.lo/2)/(p.hi/2-p.lo/2)*float64(p.Bottom-p.Top))
}

func pixel(v float64) string { return strings.TrimSuffix(fmt.Sprintf("%.1f", v), ".0") }
