package console

import (
	"bytes"
	"encoding/json"
	"html/template"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"foreshadow/forecast"
	"foreshadow/forecast/chart"
	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
	"foreshadow/sql/units"
)

// templateFuncs are the template functions. Most format the text values that queries return.
var templateFuncs = template.FuncMap{
	"at": pageURL, "path": url.PathEscape, "series": seriesOf, "ident": quote.IdentIfNeeded, "quote": quote.Literal,
	"cut": truncate, "fold": lexer.Fold, "pretty": pretty, "spoken": humanize, "lower": strings.ToLower, "float": float,
	"measured": measured, "exact": exact, "inunit": inUnit, "count": count, "percent": percent, "used": used,
	"time": formatTime, "days": daysUntil, "list": func(items ...string) []string { return items },
	"partitionsEnd": partitionsEnd,
	"plotted":       func(p *chart.Plot, id, title, summary string) plotted { return plotted{p, id, title, summary} },
}

// plotted is a chart with its title and text summary.
type plotted struct {
	Plot               *chart.Plot
	ID, Title, Summary string
}

// pretty indents JSON. It never truncates, because approvers read plans here.
func pretty(v string) string {
	var b bytes.Buffer
	if json.Indent(&b, []byte(v), "", "  ") != nil {
		return v
	}
	return b.String()
}

// truncate truncates v to n characters.
func truncate(n int, v string) string {
	if len(v) <= n || utf8.RuneCountInString(v) <= n {
		return v
	}
	return string([]rune(v)[:n-1]) + "…"
}

func float(v string) float64 {
	f, err := strconv.ParseFloat(v, 64)
	if err != nil {
		return math.NaN()
	}
	return f
}

// measured formats a value in its unit.
func measured(unit, v string) string {
	f := float(v)
	if math.IsNaN(f) {
		return "–"
	}
	switch unit {
	case "share", "blocks/block":
		return strconv.FormatFloat(100*f, 'f', 0, 64) + " %"
	case "bytes", "bytes/s":
		return units.Size(f) + strings.TrimPrefix(unit, "bytes")
	case "seconds":
		return units.Seconds(f)
	}
	return chart.Label(f, unit)
}

// count formats an integer with thousands separators.
func count(v string) string {
	f := float(v)
	if math.IsNaN(f) {
		return "–"
	}
	digits := strconv.FormatFloat(math.Abs(f), 'f', 0, 64)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "\u202f" + digits[i:]
	}
	if f < 0 {
		return "−" + digits
	}
	return digits
}

// parseTime parses a timestamptz in ISO style.
func parseTime(v string) (time.Time, bool) {
	t, err := time.Parse("2006-01-02 15:04:05.999999999Z07", v)
	return t.UTC(), err == nil
}

// formatTime formats a timestamptz with a layout of package time.
func formatTime(layout, v string) string {
	t, _ := parseTime(v)
	return t.Format(layout)
}

// daysUntil returns the number of whole days from now until a time.
func daysUntil(now time.Time, v string) int {
	t, _ := parseTime(v)
	return max(0, int(t.Sub(now).Hours()/24))
}

// percent returns current as a percentage of greatest, from 0 to 100.
func percent(current, greatest string) int {
	if f := 100 * float(current) / float(greatest); f > 0 {
		return int(min(f, 100))
	}
	return 0
}

// used formats the usage of a limit, such as "99.98 % of 2.15G ids".
func used(unit, current, greatest string) string {
	percent := 100 * float(current) / float(greatest)
	digits := 0
	switch {
	case math.IsNaN(percent) || math.IsInf(percent, 0) || percent < 0:
		return inUnit(unit, current) + " of " + measured(unit, greatest)
	case percent > 99 && percent < 100:
		digits = 2
		percent = math.Floor(percent*100) / 100
	case percent > 0 && percent < 1:
		return "below 1 % of " + inUnit(unit, greatest)
	}
	text := strconv.FormatFloat(percent, 'f', digits, 64) + " %"
	if unit == "share" {
		return text
	}
	return text + " of " + inUnit(unit, greatest)
}

// partitionsEnd formats the date on which a table's partitions by time end. It returns "" for other limits.
func partitionsEnd(unit, greatest string) string {
	if end, ok := (forecast.Limit{Unit: unit, Max: float(greatest)}).MaxTime(); ok {
		return end.Format("2 Jan 2006")
	}
	return ""
}

// humanize turns a name such as integer_key into words.
func humanize(v string) string {
	v = strings.ToLower(strings.ReplaceAll(v, "_", " "))
	if v == "" || v == "cpu" {
		return strings.ToUpper(v)
	}
	return strings.ToUpper(v[:1]) + v[1:]
}
