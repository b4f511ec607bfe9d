package testreport

import (
	_ "embed" // for go:embed
	"encoding/json"
	"encoding/xml"
	"io"
	"regexp"
	"strings"
	"text/template"

	"foreshadow/sql/units"
)

// Print writes the report in the format text, json, markdown, junit or annotations. Text is wrapped at width, unless that
// is 0.
func (r *Report) Print(out io.Writer, format string, width int) error {
	r.splitReason()
	r.width = width
	if format == "json" {
		e := json.NewEncoder(out)
		e.SetIndent("", "  ")
		return e.Encode(r)
	}
	return testFormats.ExecuteTemplate(out, format, r)
}

//go:embed formats.tmpl
var testFormatsText string

var testFormats = template.Must(template.New("").Funcs(template.FuncMap{
	"text": value[string], "count": value[int64], "size": units.Size[int64],
	"code":          func(s string) string { return markdownCode(&s) },
	"paragraphCode": func(s string) string { return strings.ReplaceAll(markdownCode(&s), `\|`, "|") },
	"codeBlock":     markdownBlock,
	"ms":            func(ms *float64) string { return units.Milliseconds(value(ms)) },
	"seconds":       func(ms *float64) float64 { return value(ms) / 1000 },
	"markdown":      func(s string) string { return markdownText(&s) },
	"fix":           fixOf,
	"xml": func(s string) (string, error) {
		var b strings.Builder
		err := xml.EscapeText(&b, []byte(s))
		return b.String(), err
	},
}).Parse(testFormatsText))

// line collapses whitespace.
func line(text *string) string { return strings.Join(strings.Fields(value(text)), " ") }

// markup matches the characters that Markdown interprets, including the extensions of code hosts.
var markup = regexp.MustCompile("[][\\\\`*_<>|&~#@$]")

// markdownText escapes a text for a paragraph or a table cell.
func markdownText(text *string) string { return markup.ReplaceAllString(line(text), `\$0`) }

// markdownCode makes a code span for a table cell. A span has no escapes for a backtick or for a backslash before a bar,
// so a text with one of these characters is written as plain text.
func markdownCode(text *string) string {
	if s := line(text); s != "" && !strings.ContainsAny(s, "`\\") {
		return "`" + strings.ReplaceAll(s, "|", `\|`) + "`"
	}
	return markdownText(text)
}

// markdownBlock makes a block of SQL, with a fence that is longer than any in the text.
func markdownBlock(text string) string {
	fence := "```"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	return fence + "sql\n" + text + "\n" + fence
}

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
