package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/forecast/chart"
	"foreshadow/forecast/series"
)

// span is a chart's history length, step and default horizon.
type span struct{ back, step, ahead string }

var (
	byHour = span{"14 days", "hour", "7 days"}
	byDay  = span{"400 days", "day", "90 days"}
)

// limitKinds maps measures that have a limit to the kind of that limit.
var limitKinds = map[string]string{series.KeyLast.Name: "integer_key", series.DBConnections.Name: "connections",
	series.HostMemoryUsed.Name: "memory", series.HostCPU.Name: "cpu",
	series.LimitXIDAge.Name: "transaction_ids", series.LimitMXIDAge.Name: "multixacts",
	series.VolumeHeapBytes.Name: "table_size", series.VolumeToastBytes.Name: "toast_size"}

// seriesOf returns the series that a limit applies to, or "".
func seriesOf(kind, object string) string {
	for measure, k := range limitKinds {
		switch {
		case k != kind && (k != "integer_key" || kind != "sequence"):
		case strings.HasPrefix(measure, "key.") || strings.HasPrefix(measure, "volume."):
			return measure + ":" + object
		default:
			return measure
		}
	}
	return ""
}

type chartData struct {
	Database, Name, Table, Ahead                                  string
	Series, History, Forecast, Earlier, Capacity, Limits, Changes answer
	Now                                                           time.Time
	span                                                          span
	Wide, Narrow                                                  *chart.Plot
}

// Spans returns the selectable horizons in days.
func (c *chartData) Spans() []int {
	if c.span == byHour {
		return []int{2, 7, 30}
	}
	return []int{30, 90, 365, 1095}
}

// horizon returns the requested horizon, or by default the shortest one that includes a date.
func (c *chartData) horizon(asked, date string) string {
	fitting := c.span.ahead
	for _, n := range slices.Backward(c.Spans()) {
		if choice := fmt.Sprintf("%d days", n); choice == asked {
			return asked
		} else if date != "" && c.span == byDay && n >= 90 && daysUntil(c.Now, date) < n {
			fitting = choice
		}
	}
	return fitting
}

func chartPage(v *view) (any, error) {
	c, err := v.chart(v.field("series"), "")
	if err != nil {
		return nil, err
	}
	c.Earlier = v.Read("earlier", c.Name, c.span.step, c.span.back)
	if c.Table != "" {
		c.Limits, c.Changes = v.Read("table_limits", c.Table), v.Read("table_changes", c.Table)
	}
	c.plot()
	return c, nil
}

// chart reads the history, forecast and limit of a series. The forecast extends to date or to that of the limit.
func (v *view) chart(name, date string) (*chartData, error) {
	found, err := v.one("one_series", "series", name)
	if err != nil {
		return nil, err
	}
	c := &chartData{Database: v.Database, Name: name, Series: found, Now: v.Now, span: byDay}
	if found.First()["step"] == "01:00:00" {
		c.span = byHour
	}
	measure, object, _ := strings.Cut(name, ":")
	if strings.HasPrefix(measure, "volume.") && object != "total" {
		c.Table = object
	} else if object == "" && strings.HasPrefix(measure, "host.") {
		object = "host"
	}
	if kind := limitKinds[measure]; kind != "" {
		c.Capacity = v.Read("capacity", kind, cmp.Or(object, "server"))
	}
	c.Ahead = c.horizon(v.field("ahead"), cmp.Or(date, c.Capacity.First()["p50"]))
	c.History, c.Forecast = v.Read("history", name, c.span.step, c.span.back), v.Read("forecast", name, c.Ahead)
	return c, nil
}

func (c *chartData) plot() {
	unit, capacity := c.Series.First()["unit"], c.Capacity.First()["max_value"]
	d := chart.Lines{Unit: unit, Capacity: float(capacity), CapacityLabel: "limit " + exact(unit, capacity), Now: c.Now,
		History: points(c.History.Rows, "value"), Low: points(c.Forecast.Rows, "p10"),
		Median: points(c.Forecast.Rows, "p50"), High: points(c.Forecast.Rows, "p90"),
		Earlier: points(c.Earlier.Rows, "forecast")}
	c.Wide, c.Narrow = d.Plot(chart.Wide), d.Plot(chart.Narrow)
}

func points(rows []row, column string) (out []chart.Point) {
	for _, r := range rows {
		if t, ok := parseTime(r["at"]); ok {
			out = append(out, chart.Point{At: t, Value: float(r[column])})
		}
	}
	return out
}

// exact formats like measured, but does not round key values.
func exact(unit, v string) string {
	if unit == "ids" && float(v) < 1e12 {
		return count(v)
	}
	return measured(unit, v)
}

// inUnit formats a value and appends its unit, unless the format includes it.
func inUnit(unit, v string) string {
	switch unit {
	case "bytes", "share", "bytes/s", "blocks/block", "s/s", "":
		return measured(unit, v)
	case "1/s":
		return measured(unit, v) + "/s"
	}
	return exact(unit, v) + " " + unit
}

// Some returns about n evenly spaced rows, including the last.
func (a answer) Some(n int) (out []row) {
	by := max(1, (len(a.Rows)+n-1)/n)
	for i := len(a.Rows) - 1; i >= 0; i -= by {
		out = append(out, a.Rows[i])
	}
	slices.Reverse(out)
	return out
}
