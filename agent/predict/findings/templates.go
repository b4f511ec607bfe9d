package findings

import (
	"embed"
	"fmt"
	"math"
	"strings"
	"text/template"
	"time"
	"unicode"

	"foreshadow/forecast"
	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
	"foreshadow/sql/units"
)

//go:embed checks
var files embed.FS

// Shared is the start of every check's query: common table expressions that take JSON arguments in $1.
//
//go:embed checks/shared.sql
var Shared string

// script returns a check's query.
func script(name string) string {
	own, _ := files.ReadFile("checks/" + name + ".sql") // if it is missing, the query fails
	return Shared + string(own)
}

// A template writes the summary, the evidence and the fix, with {{next}} between them. No name can contain separator.
const separator = "\x00"

var templates = template.New("")

func init() {
	template.Must(templates.Funcs(template.FuncMap{
		"next": func() string { return separator }, "comment": comment, "body": body, "text": text, "renamed": renamed,
		"literal": quote.Literal, "size": units.Size[float64], "count": count, "delayed": delayed, "share": share,
		"date":    func(t time.Time) string { return t.UTC().Format(time.DateOnly) },
		"percent": func(share float64) string { return fmt.Sprintf("%.0f%%", math.Floor(100*share)) },
		"times":   func(a, b float64) float64 { return a * b },
		"minus":   func(a, b float64) float64 { return a - b },
		"list":    func(items []any) string { return quote.List(items, func(v any) string { return fmt.Sprint(v) }) },
		"mark":    func(set map[string]bool, name string) string { set[name] = true; return "" },
	}).ParseFS(files, "checks/*.tmpl"))
}

func render(name string, data any) ([]string, error) {
	var out strings.Builder
	if err := templates.ExecuteTemplate(&out, name, data); err != nil {
		return nil, err
	}
	parts := strings.Split(out.String(), separator)
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return parts, nil
}

func text(name string, data any) (string, error) {
	parts, err := render(name, data)
	return strings.Join(parts, ""), err
}

// body renders a template as a dollar-quoted string, with a tag that no name in it contains.
func body(name string, data any) (string, error) {
	code, err := text(name, data)
	tag := "$$"
	for strings.Contains(code, tag) {
		tag = "$q" + tag[1:]
	}
	return tag + "\n" + code + "\n" + tag, err
}

// oneLine replaces each run of white space and control characters with a space.
func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Cf, r)
	}), " ")
}

// Wrap fills lines of a width with a text's words. Each line begins with prefix.
func Wrap(width int, prefix, text string) string {
	var lines []string
	for word := range strings.FieldsSeq(oneLine(text)) {
		if n := len(lines) - 1; n >= 0 && len(lines[n])+len(word) < width {
			lines[n] += " " + word
		} else {
			lines = append(lines, prefix+word)
		}
	}
	return strings.Join(lines, "\n")
}

// comment joins its arguments into an SQL comment, which no name in it can end.
func comment(parts ...any) string { return Wrap(92, "-- ", fmt.Sprint(parts...)) }

// count formats a whole number with thousands separators.
func count(v float64) string {
	text := fmt.Sprintf("%.0f", v)
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// delayed returns a limit's median date if it had more room and were approached at the same pace.
func delayed(l forecast.Limit, now time.Time, room float64) time.Time {
	days := l.P50.Sub(now).Hours() / 24 * room / max(l.Max-l.Current, 1)
	return l.P50.AddDate(0, 0, int(min(days, 36500)))
}

// renamed replaces columns in the part of an index definition that begins with USING. Each column has the fields Raw
// and New. Names of functions, types, collations and storage parameters are left alone.
func renamed(definition string, columns []any) string {
	tokens, out, from := lexer.Scan(definition+" ;"), "", 0
	for i := 2; i < len(tokens)-1; i++ {
		t, before, after := tokens[i], tokens[i-1], tokens[i+1]
		if !t.Name() || after.Is("(") || after.Is(".") || after.Is("=") && after.From == t.To || before.Is("::") ||
			before.Is(".") || before.Is("collate") || t.Kind == lexer.Word && definition[t.From:t.To] != t.Value {
			continue
		}
		for _, c := range columns {
			if column, _ := c.(map[string]any); column["Raw"] == t.Value {
				out, from = out+definition[from:t.From]+fmt.Sprint(column["New"]), t.To
			}
		}
	}
	return out + definition[from:]
}
