package findings

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"time"

	"foreshadow/sql/lexer"
	"foreshadow/sql/online"
	"foreshadow/sql/units"
)

// A template writes the summary, the evidence, the fix and optionally its cleanup script, with {{next}} between them.
// No name can contain separator.
const separator = "\x00"

var templates = online.ParseTemplates(files, "checks/*.tmpl", template.FuncMap{
	"next": func() string { return separator }, "count": count, "date": date, "seconds": units.Seconds,
	"percent":  func(share float64) string { return fmt.Sprintf("%.0f%%", math.Floor(100*share)) },
	"newIndex": newIndex, "argument": ShellArgument,
	"isOwnSlot": func(name string) bool { return strings.HasPrefix(name, "foreshadow") },
})

// renderFinding returns a finding with only its texts.
func renderFinding(name string, data any) (Finding, error) {
	out, err := templates.Text(name, data)
	if err != nil {
		return Finding{}, err
	}
	parts := strings.Split(out, separator)
	if len(parts) < 3 {
		return Finding{}, fmt.Errorf("template %s has %d parts instead of summary, evidence and fix", name, len(parts))
	}

	cleanup := strings.TrimSpace(strings.Join(parts[3:], ""))
	fix := online.WithCleanup(withResets(strings.TrimSpace(parts[2])), cleanup)
	if strings.ContainsFunc(fix, controlsTerminal) {
		cleanup = ""
		fix = online.Comment("No script is shown, because a name or definition in it contains terminal control characters.")
	}
	return Finding{Summary: online.OneLine(parts[0]), Evidence: online.OneLine(parts[1]), Fix: fix, Cleanup: cleanup}, nil
}

var setStatement = regexp.MustCompile(`^SET (\w+) =`)

// withResets ends a script by resetting what it has set, in case a pooler was not detected or the error was ignored.
func withResets(script string) string {
	var resets []string
	for _, sql := range lexer.Statements(script) {
		if match := setStatement.FindStringSubmatch(sql); match != nil {
			resets = append(resets, "\nRESET "+match[1]+";")
		}
	}
	slices.Sort(resets)
	return script + strings.Join(slices.Compact(resets), "")
}

func controlsTerminal(r rune) bool { return r == '\b' || r == 0x1b || r >= 0x80 && r <= 0x9f }

func date(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// count formats a whole number with thousands separators.
func count(v float64) string {
	text := fmt.Sprintf("%.0f", v)
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

var plainArgument = regexp.MustCompile(`^[\w.]+$`)

// ShellArgument quotes a word for a shell.
func ShellArgument(word string) string {
	if plainArgument.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
