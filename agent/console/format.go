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

	"foreshadow/forecast/chart"
	"foreshadow/forecast/series"
	"foreshadow/sql/quote"
	"foreshadow/sql/units"
)

// templateFuncs are the template functions. They format the text values that queries return.
var templateFuncs = template.FuncMap{
	"at": pageURL, "cut": func(n int, v string) string { return truncate(v, n) }, "number": number, "size": size, "measured": measured,
	"count": count, "day": day, "moment": moment, "days": days, "soon": urgencyClass, "share": share, "bar": bar, "spoken": humanize,
	"seconds": seconds, "pretty": pretty, "quote": quote.Literal, "state": stateClass,
	"stamp": stamp, "used": used, "limitname": limitName, "limitkind": limitKind,
	"path": url.PathEscape, "ident": quote.IdentIfNeeded, "inunit": inUnit, "series": seriesOf, "measures": func() []measure { return measures },
	"plotted": func(p *chart.Plot, id, title, summary string) plotted { return plotted{p, id, title, summary} },
}

// plotted is a chart with its title and text summary.
type plotted struct {
	Plot               *chart.Plot
	ID, Title, Summary string
}

// measure is a series that a table's page can show.
type measure struct{ Measure, Name string }

var measures = []measure{{series.VolumeRows.Name, "Rows"}, {series.VolumeHeapBytes.Name, "Heap"},
	{series.VolumeIndexBytes.Name, "Indexes"}, {series.VolumeToastBytes.Name, "TOAST"}}

// pretty indents JSON. It never truncates, because approvers read plans here.
func pretty(v string) string {
	var b bytes.Buffer
	if json.Indent(&b, []byte(v), "", "  ") != nil {
		return v
	}
	return b.String()
}

// truncate truncates v to n characters.
func truncate(v string, n int) string {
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

// number abbreviates a value, such as 1.2M.
func number(v string) string { return measured("", v) }

func size(v string) string { return measured("bytes", v) }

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

// stamp formats a time for an HTML datetime attribute.
func stamp(v string) string {
	t, _ := parseTime(v)
	return t.Format(time.RFC3339)
}

func day(v string) string {
	if t, ok := parseTime(v); ok {
		return t.Format("2\u00a0Jan\u00a02006")
	}
	return "–"
}

func moment(v string) string {
	if t, ok := parseTime(v); ok {
		return t.Format("2 Jan 2006 15:04") + " UTC"
	}
	return "–"
}

// days returns the number of days from now until a time.
func days(now time.Time, v string) string {
	t, ok := parseTime(v)
	if !ok {
		return "–"
	}
	return count(strconv.Itoa(max(0, int(t.Sub(now).Hours()/24))))
}

// urgencyClass returns the CSS class for a date's urgency.
func urgencyClass(now time.Time, v string) string {
	t, ok := parseTime(v)
	switch left := t.Sub(now); {
	case !ok:
		return "calm"
	case left < 30*24*time.Hour:
		return "urgent"
	case left < 180*24*time.Hour:
		return "near"
	}
	return "calm"
}

// share returns current as a percentage of greatest, from 0 to 100.
func share(current, greatest string) int {
	f := 100 * float(current) / float(greatest)
	if math.IsNaN(f) || f < 0 {
		return 0
	}
	return int(min(f, 100))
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

// nonTableObjects lists the limit objects that are not tables. Their limits are named by kind.
var nonTableObjects = map[string]bool{"host": true, "server": true}

func limitName(kind, object string) string {
	if nonTableObjects[object] {
		return humanize(kind)
	}
	return truncate(object, 140)
}

func limitKind(kind, object string) string {
	if nonTableObjects[object] {
		return "of the " + object
	}
	return humanize(kind)
}

// bar converts a percentage to a bar length from 0 to 100.
func bar(percent string) int { return share(percent, "100") }

// humanize turns a name such as integer_key into words.
func humanize(v string) string {
	if v == "cpu" {
		return "Processors"
	}
	v = strings.ToLower(strings.ReplaceAll(v, "_", " "))
	if v == "" {
		return v
	}
	return strings.ToUpper(v[:1]) + v[1:]
}

// seconds formats a duration given in seconds.
func seconds(v string) string {
	if math.IsNaN(float(v)) {
		return "–"
	}
	return units.Seconds(float(v))
}

// stateClass returns the CSS class for the state of a request, an instance or a similar object.
func stateClass(v string) string {
	switch strings.ToLower(v) {
	case "pending", "approved", "executing", "building", "creating", "careful", "waiting", "warned", "indeterminate":
		return "near"
	case "failed", "stale", "dangerous", "fail", "not ready", "refused":
		return "urgent"
	case "executed", "ready", "running", "streaming", "safe", "pass", "watching":
		return "good"
	}
	return "calm"
}
