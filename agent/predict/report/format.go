package report

import (
	"encoding/json"
	"fmt"
	html "html/template"
	"io"
	"math"
	"slices"
	"strings"
	"text/template"
	"time"
	"unicode"

	"foreshadow/agent/predict"
	"foreshadow/agent/predict/findings"
	"foreshadow/cluster/markdown"
	"foreshadow/forecast/chart"
	"foreshadow/sql/online"
	"foreshadow/sql/units"
)

// Write formats the report as text, markdown, html or json.
func (r *Report) Write(out io.Writer, format string) error {
	functions := template.FuncMap{"wrap": online.Wrap, "size": units.Size[int64], "upper": strings.ToUpper,
		"number": func(i int) int { return i + 1 }, "lines": func(text string) []string { return strings.Split(text, "\n") },
		"date": func(t time.Time) string { return t.UTC().Format(time.DateOnly) }, "fits": fits, "escape": escape,
		"codeBlock": markdown.SQLBlock, "argument": findings.ShellArgument}
	switch format {
	case "json":
		encoder := json.NewEncoder(out)
		encoder.SetIndent("", "  ")
		return encoder.Encode(r)
	case "html":
		return html.Must(html.New("").Funcs(functions).Parse(file("html.tmpl"))).Execute(out, r)
	}
	return template.Must(template.New("").Funcs(functions).Parse(file(format+".tmpl"))).Execute(out, r)
}

// Headline summarizes the report in a sentence.
func (r *Report) Headline() string {
	counts := map[string]int{}
	for _, f := range r.Findings {
		counts[f.Severity]++
	}
	switch {
	case len(r.Findings) > 0:
		return fmt.Sprintf("Findings: %d critical, %d warning, %d info.", counts[findings.Critical], counts[findings.Warning],
			counts[findings.Info])
	case len(r.Notes)+len(r.Failed) > 0:
		return "No findings, but not everything could be checked."
	}
	return "No findings."
}

// MajorFindings returns the findings that the text format prints in full.
func (r *Report) MajorFindings() []findings.Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f findings.Finding) bool { return f.Minor })
}

// MinorFindings summarizes the other findings in a line, or returns "".
func (r *Report) MinorFindings() string {
	n := len(r.Findings) - len(r.MajorFindings())
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("INFO: unused indexes under %s: %d. To list them, add: --format markdown",
		units.Size[int64](findings.SmallIndex), n)
}

// When says in how many days a finding's early date is. It rounds down.
func (r *Report) When(f findings.Finding) string {
	switch days := f.Early.Sub(r.At).Hours() / 24; {
	case f.Acknowledged:
		return "acknowledged"
	case f.Early.IsZero() && !f.Median.IsZero():
		return f.Median.Format(time.DateOnly)
	case f.Early.IsZero():
		return "no date"
	case days <= 0 && f.Median.IsZero():
		return "at any time"
	case days <= 0:
		return "now"
	case days < 1:
		return "within a day"
	case days < 2:
		return "in 1 day"
	default:
		return fmt.Sprintf("in %.0f days", math.Floor(days))
	}
}

// fits reports whether a script is short enough for a terminal, and free of characters that would control one.
func fits(script string) bool {
	lines := strings.Split(script, "\n")
	width := 95
	if len(lines) <= 5 { // a few lines remain readable if the terminal wraps them
		width *= 2
	}

	for _, line := range lines {
		if len(line) > width || strings.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) }) {
			return false
		}
	}
	return len(lines) <= 20
}

// escape makes a text literal in Markdown, on one line.
func escape(text string) string { return markdown.Text(online.OneLine(text)) }

// SizeChart returns the chart of the size of all tables, or nil if their history is unknown.
func (r *Report) SizeChart() *chart.Plot {
	lines := r.charts[predict.SizeChart]
	lines.Unit, lines.Capacity, lines.Now = "bytes", math.NaN(), r.At
	return lines.Plot(chart.Wide)
}

// Chart returns the chart of a finding's limit, or nil if it has none.
func (r *Report) Chart(f findings.Finding) *chart.Plot {
	known, l := r.charts[f.Object], f.Limit
	if len(known.History) == 0 || l.Basis.Model == "" {
		return nil
	}
	last := known.History[len(known.History)-1].Value
	shifted := func(points []chart.Point) (out []chart.Point) {
		for _, p := range points {
			out = append(out, chart.Point{At: p.At, Value: l.Current + math.Copysign(1, l.Max)*(p.Value-last)})
		}
		return out
	}
	return chart.Lines{Unit: l.Unit, Capacity: l.Max, CapacityLabel: "limit " + chart.ExactLabel(l.Max, l.Unit), Now: r.At,
		History: shifted(known.History), Low: shifted(known.Low), Median: shifted(known.Median),
		High: shifted(known.High)}.Plot(chart.Wide)
}

// Position returns how far along the coming year a date lies, in percent.
func (r *Report) Position(t time.Time) int {
	return int(min(max(t.Sub(r.At).Hours()/24/365, 0.01), 1) * 100)
}
