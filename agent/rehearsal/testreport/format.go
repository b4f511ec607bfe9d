package testreport

import (
	_ "embed" // for go:embed
	"encoding/json"
	"encoding/xml"
	"io"
	"strings"
	"text/template"

	"foreshadow/cluster/markdown"
	"foreshadow/sql/units"
)

// Print writes the report in the format text, json, markdown, junit or annotations. Text is wrapped at width, unless that
// is 0.
func (r *Report) Print(out io.Writer, format string, width int) error {
	r.explain()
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
	"code":          markdown.CellCode,
	"paragraphCode": markdown.Code,
	"codeBlock":     markdown.SQLBlock,
	"ms":            func(ms *float64) string { return units.Milliseconds(value(ms)) },
	"seconds":       func(ms *float64) float64 { return value(ms) / 1000 },
	"markdown":      markdown.Text,
	"fix":           fixOf,
	"xml": func(s string) (string, error) {
		var b strings.Builder
		err := xml.EscapeText(&b, []byte(s))
		return b.String(), err
	},
}).Parse(testFormatsText))

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
