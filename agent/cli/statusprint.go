package cli

import (
	"cmp"
	_ "embed"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"text/template"
	"time"
	"unicode"

	"foreshadow/sql/units"
)

//go:embed status.tmpl
var statusTemplates string

// print writes the status on one screen.
func (r *agentStatus) print(out io.Writer, colored bool) { printStatus(out, "agent", r, colored) }

// printStatus executes a template of status.tmpl, and aligns the columns that its tabs separate.
func printStatus(out io.Writer, name string, data any, colored bool) {
	paint := func(code int) func(string) string {
		if !colored {
			return func(text string) string { return text }
		}
		return func(text string) string { return fmt.Sprintf("\x1b[%dm%s\x1b[0m", code, text) }
	}
	all := template.Must(template.New("").Funcs(template.FuncMap{
		"bold": paint(1), "red": paint(31), "green": paint(32), "cut": sanitize, "date": date, "size": units.Size[int64],
		"list":  func(items ...string) []string { return items },
		"minus": func(a, b int) int { return a - b },
		"since": func(now, then time.Time) time.Duration { return max(0, now.Sub(then)).Round(time.Second) },
		"cell":  func(value any) string { return sanitize(fmt.Sprint(cmp.Or(value, any("-"))), 40) },
	}).Parse(statusTemplates))
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if err := all.ExecuteTemplate(w, name, data); err != nil {
		fmt.Fprintln(w, err)
	}
	_ = w.Flush()
}

// sanitize puts untrusted text on one line, removes control characters and truncates it to the given length.
func sanitize(text string, most int) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Cf, r) {
			return ' '
		}
		return r
	}, text)
	if letters := []rune(strings.Join(strings.Fields(text), " ")); len(letters) > most {
		return string(letters[:most-1]) + "…"
	}
	return strings.Join(strings.Fields(text), " ")
}

func date(t *time.Time) string {
	if t == nil {
		return "-"
	}
	return t.UTC().Format(time.DateOnly)
}
