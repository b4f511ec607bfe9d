package chart

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"foreshadow/forecast"
)

// Point is a value at a time. NaN leaves a gap in a line.
type Point struct {
	At    time.Time
	Value float64
}

// Lines holds the data of an SVG chart. Capacity is NaN if there is none.
type Lines struct {
	Unit                                string
	Capacity                            float64
	CapacityLabel                       string
	Now                                 time.Time
	History, Low, Median, High, Earlier []Point
}

// Size is a chart's size in pixels and the number of ticks on its axes.
type Size struct{ width, height, left, values, dates int }

// Charts are drawn separately for wide and narrow windows, so that the text size is the same in both.
var (
	Wide   = Size{960, 340, 64, 5, 7}
	Narrow = Size{360, 260, 50, 4, 3}
)

// Plot margins: for a limit's label above, the dates below and half a label at the side.
const (
	above  = 18
	below  = 26
	beside = 10
)

// Plot is a chart as an SVG template needs it: SVG paths and labeled marks.
type Plot struct {
	Width, Height, Left, Right, Top, Bottom int
	Band, History, Median, Earlier          string
	Values, Dates                           []Mark
	Capacity, Today                         *Mark
	Last                                    *Mark // end of the history
	from, to                                time.Time
	lo, hi                                  float64
}

// Mark is a labeled position in pixels.
type Mark struct {
	X, Y string
	Text string
}

// maxCapacityRatio is the largest multiple of the maximum value at which a capacity is still drawn.
const maxCapacityRatio = 2.5

// Plot lays out the chart, or returns nil if there is nothing to draw.
func (d Lines) Plot(f Size) *Plot {
	p := &Plot{Width: f.width, Height: f.height, Left: f.left, Right: f.width - beside, Top: above, Bottom: f.height - below}
	p.lo, p.hi = math.Inf(1), math.Inf(-1)
	for _, q := range slices.Concat(d.History, d.Low, d.High, d.Earlier) {
		if forecast.Finite(q.Value) {
			p.lo, p.hi = min(p.lo, q.Value), max(p.hi, q.Value)
			if p.from.IsZero() || q.At.Before(p.from) {
				p.from = q.At
			}
			if q.At.After(p.to) {
				p.to = q.At
			}
		}
	}

	if !p.from.Before(p.to) {
		return nil
	}
	near := d.Capacity >= p.lo && d.Capacity <= maxCapacityRatio*p.hi
	if near {
		p.hi = max(p.hi, d.Capacity)
	}

	var step float64
	p.lo, p.hi, step = Scale(p.lo, p.hi, f.values, d.Unit)
	values := axisTicks(p.lo, step, min(int(math.Round((p.hi-p.lo)/step)), 2*f.values))
	for i, text := range axisLabels(values, step, d.Unit) {
		p.Values = append(p.Values, Mark{Y: p.y(values[i]), Text: text})
		p.Left = max(p.Left, 14+7*utf8.RuneCountInString(text))
	}

	p.Dates = p.dates(f.dates)
	if near {
		p.Capacity = &Mark{Y: p.y(d.Capacity), Text: d.CapacityLabel}
	}
	if d.Now.After(p.from) && d.Now.Before(p.to) {
		p.Today = &Mark{X: p.x(d.Now)}
	}
	p.lines(d)
	return p
}

// dates returns a limited number of round dates in the plot's range, spaced by hours, days, weeks, months or years.
func (p *Plot) dates(most int) []Mark {
	for _, k := range ticks {
		var marks []Mark
		for at := k.before(p.to.UTC()); !at.Before(p.from) && len(marks) <= most; at = k.before(at.Add(-1)) {
			marks = slices.Insert(marks, 0, Mark{X: p.x(at), Text: at.Format(k.layout)})
		}
		if len(marks) <= most {
			return marks
		}
	}
	return nil
}

func (p *Plot) lines(d Lines) {
	p.History, p.Median, p.Earlier = p.path(d.History), p.path(d.Median), p.path(d.Earlier)
	if band := p.path(d.High); band != "" {
		low := slices.Clone(d.Low)
		slices.Reverse(low)
		p.Band = band + "L" + strings.TrimPrefix(p.path(low), "M") + "Z"
	}
	if n := len(d.History); n > 0 && !math.IsNaN(d.History[n-1].Value) {
		p.Last = &Mark{X: p.x(d.History[n-1].At), Y: p.y(d.History[n-1].Value)}
	}
}

// path joins points, thinned to about one per 1.5 pixels, and leaves gaps for missing values.
func (p *Plot) path(line []Point) string {
	var b strings.Builder
	by, next := max(1, len(line)*3/2/(p.Right-p.Left)), "M"
	for i, q := range line {
		switch {
		case i%by != 0 && i != len(line)-1:
		case forecast.Finite(q.Value):
			b.WriteString(next + p.x(q.At) + " " + p.y(q.Value))
			next = "L"
		default:
			next = "M"
		}
	}
	return b.String()
}

func (p *Plot) x(at time.Time) string {
	return pixel(float64(p.Left) + at.Sub(p.from).Seconds()/p.to.Sub(p.from).Seconds()*float64(p.Right-p.Left))
}

func (p *Plot) y(v float64) string {
	return pixel(float64(p.Bottom) - (v/2-p.lo/2)/(p.hi/2-p.lo/2)*float64(p.Bottom-p.Top))
}

func pixel(v float64) string { return strings.TrimSuffix(fmt.Sprintf("%.1f", v), ".0") }
