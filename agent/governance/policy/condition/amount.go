package condition

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// all is the object name of the series that sum over all tables.
const all = "total"

// volume returns the threshold of VOLUME ('table' [, 'measure']) > 'value'. Bytes cover the heap, indexes and TOAST,
// but not retained WAL.
func (c Condition) volume() (t forecast.Threshold, err error) {
	object := c.Object
	if object == "*" {
		object = all
	}
	if object == "" {
		return t, sqlerr.New(sqlerr.InvalidParameterValue, "the condition names no table").
			WithHint("Write VOLUME ('schema.table') > '500 GB', or VOLUME ('*') for all tables together.")
	}
	if c.Measure == "" || c.Measure == "bytes" {
		t.Series = bytesOf(object)
		t.Max, err = parseAmount(c.Value, series.VolumeHeapBytes.Unit)
		return t, err
	}

	m, _, known := series.Parse("volume." + c.Measure)
	if !known {
		return t, sqlerr.New(sqlerr.UndefinedObject, "unrecognized measure %q of a table", c.Measure).
			WithHint("Valid measures are bytes, which is the default, rows, heap_bytes, index_bytes, toast_bytes, " +
				"dead_rows and bloat_bytes.")
	}
	t.Series = []string{m.Of(object)}
	t.Max, err = parseAmount(c.Value, m.Unit)
	return t, err
}

func bytesOf(object string) []string {
	return []string{series.VolumeHeapBytes.Of(object), series.VolumeIndexBytes.Of(object),
		series.VolumeToastBytes.Of(object)}
}

// loads maps short names to series, each with the series that represents 100%.
var loads = map[string]struct{ name, whole series.Measure }{
	"cpu":         {name: series.HostCPU},
	"memory":      {series.HostMemoryUsed, series.HostMemoryTotal},
	"connections": {series.DBConnections, series.DBMaxConnections},
	"statements":  {name: series.LoadTotalCalls},
}

// load returns the threshold of LOAD 'series' > 'value'.
func (c Condition) load() (t forecast.Threshold, err error) {
	id := c.Measure
	if short, ok := loads[id]; ok {
		id = short.name.Name
	}

	m, _, known := series.Parse(id)
	switch {
	case !known:
		return t, sqlerr.New(sqlerr.UndefinedObject, "series %q does not exist", c.Measure).
			WithHint("Name cpu, memory, connections, statements or a series of foreshadow.series.")
	case m == series.HostDiskFree || m == series.HostDiskFree.OfAgent() || series.OfKey(id):
		return t, sqlerr.New(sqlerr.FeatureNotSupported, "series %q is not a load series", c.Measure).
			WithHint("Write LIMIT 'disk' REACHED, or another kind of foreshadow.limits_forecast.")
	}

	t.Series = []string{id}
	if share, ok := strings.CutSuffix(c.Value, "%"); ok && m.Unit != series.HostCPU.Unit {
		for _, short := range loads {
			if short.name == m && short.whole.Name != "" {
				t.Of = short.whole.Name
				t.Max, err = parseAmount(share, "percent")
				t.Max /= 100
				return t, err
			}
		}
	}
	t.Max, err = parseAmount(c.Value, m.Unit)
	return t, err
}

// CheckShare rejects a load value that was probably meant as a percentage, such as 80, which would be read as 8000% or
// as bytes. Call it only for new conditions, because policies from earlier versions can have such values.
func (c Condition) CheckShare() error {
	if c.Kind != kindLoad {
		return nil
	}
	t, err := c.threshold()
	if err != nil {
		return err
	}
	m, _, _ := series.Parse(t.Series[0])
	_, plain := strconv.ParseFloat(c.Value, 64)
	switch {
	case (m == series.HostCPU || t.Of != "") && t.Max > 1:
		return sqlerr.New(sqlerr.InvalidParameterValue, "%q is more than there is", c.Value).
			WithHint("Write a share such as '80 %%'.")
	case m == series.HostMemoryUsed && plain == nil:
		return sqlerr.New(sqlerr.InvalidParameterValue, "%q has no unit", c.Value).
			WithHint("Write a share such as '80 %%', or a size such as '50 GB'.")
	}
	return nil
}

// isGlobal reports whether a load series covers the whole host or database, and so will eventually have values.
func (c Condition) isGlobal() bool { return !strings.Contains(c.Measure, ":") }

// sizes are the units of PostgreSQL's pg_size_bytes.
var sizes = map[string]float64{"": 1, "b": 1, "bytes": 1, "kb": 1 << 10, "mb": 1 << 20, "gb": 1 << 30, "tb": 1 << 40,
	"pb": 1 << 50}

// parseAmount parses a positive amount in a series' unit: a PostgreSQL size, a percentage, or a number with an optional
// unit.
func parseAmount(text, unit string) (float64, error) {
	number := strings.TrimRight(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ%/ ")
	suffix := strings.TrimSpace(text[len(number):])
	v, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	factor, known := 1.0, suffix == "" || suffix == unit
	hint := "Write a number."
	switch {
	case strings.HasPrefix(unit, "bytes"):
		rest := suffix
		if unit == "bytes/s" {
			rest = strings.TrimSuffix(suffix, "/s")
		}
		factor, known = sizes[strings.ToLower(rest)]
		hint = "Write a size such as '500 MB'; the units are B, kB, MB, GB, TB and PB."
	case unit == series.HostCPU.Unit:
		if suffix == "%" {
			factor, known = 0.01, true
		}
		hint = "Write a share such as '80 %'."
	case strings.HasSuffix(unit, "/s"):
		known = known || suffix == "/s"
		hint = "Write a rate such as '2000/s'."
	}

	v *= factor
	if err != nil || !known || !(v > 0) || math.IsInf(v, 0) {
		return 0, sqlerr.New(sqlerr.InvalidParameterValue, "%q is not a valid threshold", text).WithHint("%s", hint)
	}
	return v, nil
}

// describeLimit describes a limit and its current value.
func describeLimit(l forecast.Limit) string {
	text := "limit " + amount(l.Max, l.Unit)
	if end, ok := l.MaxTime(); ok {
		text = "partitions until " + end.Format(time.DateOnly)
	} else if !math.IsNaN(l.Current) {
		text = "now " + amount(l.Current, l.Unit) + ", " + text
	}
	if l.Note != "" {
		text += "; " + l.Note
	}
	return text
}

// amount formats a value in its unit. Sizes use PostgreSQL's units of 1024.
func amount(v float64, unit string) string {
	rest, size := strings.CutPrefix(unit, "bytes")
	switch {
	case size:
		return units.Size(v) + rest
	case unit == "share":
		return formatNumber(100*v) + " %"
	case strings.HasPrefix(unit, "1/"):
		return formatNumber(v) + unit[1:]
	case unit == "":
		return formatNumber(v)
	}
	return formatNumber(v) + " " + unit
}

// formatNumber rounds to three significant digits, but keeps all digits before the decimal point.
func formatNumber(v float64) string {
	if math.Abs(v) >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}
