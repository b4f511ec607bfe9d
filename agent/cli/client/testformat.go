package client

import (
	"bytes"
	_ "embed" // for go:embed
	"encoding/json"
	"encoding/xml"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"text/template"

	"foreshadow/agent/cli/terminal"
	"foreshadow/sql/units"
)

func (r *releaseReport) print(out io.Writer, format string) error {
	r.splitReason()
	r.width = terminal.Width(out)
	if format == "json" {
		e := json.NewEncoder(out)
		e.SetIndent("", "  ")
		return e.Encode(r)
	}

	var text strings.Builder
	if err := testFormats.ExecuteTemplate(&text, format, r); err != nil {
		return err
	}
	_, err := io.WriteString(out, terminal.BlankControls(text.String()))
	return err
}

// save writes the report to a file, if one is named.
func (r *releaseReport) save(file, format string) error {
	if file == "" {
		return nil
	}

	var text bytes.Buffer
	if err := r.print(&text, format); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, text.Bytes(), 0o644)
}

//go:embed testreport.tmpl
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
