package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"foreshadow/sql/units"
)

// print writes the status on one screen.
func (r *agentStatus) print(out io.Writer, colored bool) {
	paint := func(code int, text string) string {
		if !colored {
			return text
		}
		return fmt.Sprintf("\x1b[%dm%s\x1b[0m", code, text)
	}
	const bold, red, green = 1, 31, 32
	fmt.Fprintf(out, "Foreshadow %s at %s, %s\n\n", r.Version, r.Agent, r.At.UTC().Format("2006-01-02 15:04:05 UTC"))
	for _, what := range r.Attention {
		fmt.Fprintln(out, paint(red, "! "+sanitize(what, 160)))
	}
	switch {
	case len(r.Attention) > 0:
	case len(r.Findings) > 0:
		fmt.Fprintln(out, "Nothing is urgent, but there are findings.")
	case len(r.Unchecked) > 0:
		fmt.Fprintln(out, "No problem was found, but not everything could be checked.")
	default:
		fmt.Fprintln(out, paint(green, "All is well."))
	}
	for _, what := range r.Unchecked {
		fmt.Fprintln(out, "? "+sanitize(what, 110))
	}
	table := func(title string, lines [][]string) {
		if len(lines) == 0 {
			return
		}
		fmt.Fprintf(out, "\n%s\n", paint(bold, title))
		w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
		for _, line := range lines {
			fmt.Fprintln(w, "  "+strings.Join(line, "\t"))
		}
		_ = w.Flush()
	}
	table("Databases", r.databaseLines())
	for _, d := range r.Databases {
		if d.Message != nil {
			fmt.Fprintf(out, "  %s: %s\n", sanitize(d.Name, 40), sanitize(*d.Message, 300))
		}
	}
	clients := "clients"
	if r.Clients == 1 {
		clients = "client"
	}
	fmt.Fprintf(out, "  %s free on the agent's disk, %d %s connected\n", units.Size(r.FreeBytes), r.Clients, clients)
	table("Findings (foreshadow.findings has the fixes)", r.findingLines())
	table("Requests that wait", r.requestLines())
	table("Predictive instances", lines(r.Instances, func(i instanceStatus) []string {
		return []string{sanitize(i.Name, 40), i.State, units.Size(i.Size), "until " + date(i.Ends)}
	}))
	table("Agents", lines(r.Agents, func(m memberStatus) []string {
		standing := m.Standing
		if m.Leader {
			standing += ", leads"
		}
		return []string{sanitize(m.Name, 40), sanitize(m.Address, 40), standing}
	}))
	var ends []string
	for _, name := range []string{"clients", "agents", "authority"} {
		if end, ok := r.Certificates[name]; ok {
			ends = append(ends, fmt.Sprintf("%s until %s", name, date(&end)))
		}
	}
	table("Certificates", [][]string{{strings.Join(ends, ", ")}})
}

func lines[T any](all []T, line func(T) []string) (out [][]string) {
	for _, one := range all {
		out = append(out, line(one))
	}
	return out
}

// lagPrecision is the precision of the time at which the agent was last caught up.
const lagPrecision = 5 * time.Second

func (r *agentStatus) databaseLines() [][]string {
	return lines(r.Databases, func(d databaseStatus) []string {
		late := "current"
		if d.Reached == nil {
			late = "not current yet"
		} else if age := r.At.Sub(*d.Reached); age > lagPrecision {
			late = age.Round(time.Second).String() + " behind"
		}
		kept := "log kept " + units.Size(d.Retained)
		if d.RetainedLimit > 0 {
			kept += " of " + units.Size(d.RetainedLimit)
		}
		line := []string{sanitize(d.Name, 40), d.State, late, kept, units.Size(d.Size) + " here"}
		if d.Copied < d.Copies {
			line = append(line, fmt.Sprintf("%d of %d tables copied", d.Copied, d.Copies))
		}
		return line
	})
}

func (r *agentStatus) findingLines() [][]string {
	return firstLines(lines(r.Findings, func(f findingStatus) []string {
		return []string{f.Severity, f.Kind, sanitize(f.Object, 40), "early " + date(f.Early), "median " + date(f.Median)}
	}))
}

func (r *agentStatus) requestLines() [][]string {
	return firstLines(lines(r.Requests, func(q requestStatus) []string {
		missing := "waits for its agent"
		if q.Missing != nil {
			missing = "lacks " + sanitize(*q.Missing, 40)
		}
		return []string{fmt.Sprint(q.ID), sanitize(q.Statement, 50), "since " + date(&q.Since), missing}
	}))
}

func firstLines(all [][]string) [][]string {
	const most = 5
	if more := len(all) - most; more > 0 {
		all = append(slices.Clone(all[:most]), []string{fmt.Sprintf("and %d more", more)})
	}
	return all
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
