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
	if kind == "sequence" {
		kind = "integer_key"
	}
	for measure, k := range limitKinds {
		if k == kind && strings.HasPrefix(measure, "key.") || k == kind && strings.HasPrefix(measure, "volume.") {
			return measure + ":" + object
		}
		if k == kind {
			return measure
		}
	}
	return ""
}

// tableOf returns the table whose rows or bytes a series measures, or "".
func tableOf(name string) string {
	measure, object, _ := strings.Cut(name, ":")
	if strings.HasPrefix(measure, "volume.") && object != "total" {
		return object
	}
	return ""
}

type chartData struct {
	Database, Name, Table, Ahead                                  string
	Series, History, Forecast, Earlier, Capacity, Limits, Changes answer
	Now                                                           time.Time
	Wide, Narrow                                                  *chart.Plot
}

// Spans returns the selectable horizons.
func (c chartData) Spans() []string {
	if c.Series.First()["step"] == "01:00:00" {
		return []string{"2 days", "7 days", "30 days"}
	}
	return []string{"30 days", "90 days", "365 days", "1095 days"}
}

// ahead returns the requested horizon, or by default one that includes the date when a limit is reached.
func (c chartData) ahead(s span, asked string) string {
	if slices.Contains(c.Spans(), asked) {
		return asked
	}
	reached, ok := parseTime(c.Capacity.First()["p50"])
	for _, choice := range c.Spans() {
		var n int
		if _, err := fmt.Sscanf(choice, "%d days", &n); ok && err == nil && s == byDay && n >= 90 &&
			reached.Before(c.Now.AddDate(0, 0, n)) {
			return choice
		}
	}
	return s.ahead
}

func chartPage(v *view) (string, any, error) {
	name := v.field("series")
	found, err := v.one("one_series", "series", name)
	if err != nil {
		return "", nil, err
	}
	c := chartData{Database: v.database, Name: name, Table: tableOf(name), Series: found, Now: v.now}
	s := byDay
	if found.First()["step"] == "01:00:00" {
		s = byHour
	}
	measure, object, of := strings.Cut(name, ":")
	if !of {
		object = map[string]string{series.HostCPU.Name: "host", series.HostMemoryUsed.Name: "host"}[name]
		object = cmp.Or(object, "server")
	}
	if kind := limitKinds[measure]; kind != "" {
		c.Capacity = v.read("capacity", kind, object)
	}
	c.Ahead = c.ahead(s, v.field("ahead"))
	c.History = v.read("history", name, s.step, s.back)
	c.Forecast = v.read("forecast", name, c.Ahead)
	c.Earlier = v.read("earlier", name, s.step, s.back)
	if c.Table != "" {
		c.Limits, c.Changes = v.read("table_limits", c.Table), v.read("table_changes", c.Table)
	}
	unit, capacity := found.First()["unit"], c.Capacity.First()["max_value"]
	d := chart.Lines{Unit: unit, Capacity: float(capacity), CapacityLabel: "limit " + exact(unit, capacity), Now: v.now,
		History: points(c.History.Rows, "value"), Low: points(c.Forecast.Rows, "p10"),
		Median: points(c.Forecast.Rows, "p50"), High: points(c.Forecast.Rows, "p90"),
		Earlier: points(c.Earlier.Rows, "forecast")}
	c.Wide, c.Narrow = d.Plot(chart.Wide), d.Plot(chart.Narrow)
	return "chart", c, nil
}

func points(rows []row, column string) (out []chart.Point) {
	for _, r := range rows {
		if t, ok := parseTime(r["at"]); ok {
			out = append(out, chart.Point{At: t, Value: float(r[column])})
		}
	}
	return out
}

// Summary describes the chart in a sentence or two, starting with the limit.
func (c chartData) Summary() string {
	unit, limit := c.Series.First()["unit"], c.Capacity.First()
	var words []string
	if limit["p50"] != "" {
		words = append(words, fmt.Sprintf("The limit of %s is reached on %s, most likely %s.",
			inUnit(unit, limit["max_value"]), day(limit["p50"]), between(limit["p10"], limit["p90"])))
	}
	if now := c.Series.First()["last_value"]; now != "" {
		words = append(words, "Now "+inUnit(unit, now)+".")
	}
	if n := len(c.Forecast.Rows); n > 0 && limit["p50"] == "" {
		last := c.Forecast.Rows[n-1]
		words = append(words, fmt.Sprintf("%s expected on %s, most likely between %s and %s.", inUnit(unit, last["p50"]),
			day(last["at"]), exact(unit, last["p10"]), exact(unit, last["p90"])))
	}
	return strings.Join(words, " ")
}

func between(early, late string) string {
	if late == "" {
		return "on " + day(early) + " at the earliest"
	}
	return "between " + day(early) + " and " + day(late)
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
