package release

import (
	"regexp"
	"strings"

	"foreshadow/agent/orchestrator/difference"
)

// tableName matches a possibly qualified name, and captures its last part.
const tableName = `(?:(?:"[^"]+"|[^\s."(]+)\.)?("[^"]+"|[^\s."(;]+)`

var (
	renamesTable = regexp.MustCompile(`(?i)\bALTER\s+TABLE\b[^;]*\bRENAME\s+TO\s+` + tableName)
	createsTable = regexp.MustCompile(`(?i)\bCREATE\s+(?:\w+\s+)?TABLE\s+(?:IF\s+NOT\s+EXISTS\s+)?` + tableName)
	fillsTable   = regexp.MustCompile(`(?i)\b(?:INTO|TABLE(?:\s+IF\s+NOT\s+EXISTS)?)\s+` + tableName + `[^;]*\b(?:SELECT|TABLE)\b`)
)

// followMovedRows finds the new names under which a migration keeps the rows of sampled tables, by renaming a table or by
// filling a new one. Later work on these tables grows with the sampled ones.
func followMovedRows(t *measurement) {
	if !t.candidate.Sample {
		return
	}

	created := difference.Names{}
	moved := difference.Names{}
	for i, s := range t.Steps {
		names := t.Owners.WithTables(difference.NamesIn(s.Text))
		for name := range moved { // the classification does not know these names
			if names[name] && names.HasAny("index", "unique", "primary", "references", "check", "type", "null") {
				t.Steps[i].IgnoresRows = false
			}
		}

		created[matchedName(createsTable, s.Text)] = true
		target := matchedName(fillsTable, s.Text)
		if target != "" && created[target] {
			t.Steps[i].IgnoresRows = false
		} else if target = matchedName(renamesTable, s.Text); target == "" {
			continue
		}
		for _, d := range t.Differences.Of(difference.Sample).NamedIn(names) {
			_, table, _ := strings.Cut(d.Table, ".")
			moved[target] = true
			t.Owners[target] = append(t.Owners[target], table)
		}
	}
}

// matchedName returns the name that a pattern captures, without quotes, or "".
func matchedName(pattern *regexp.Regexp, text string) string {
	match := pattern.FindStringSubmatch(text)
	if match == nil {
		return ""
	}
	if name, isQuoted := strings.CutPrefix(match[1], `"`); isQuoted {
		return strings.TrimSuffix(name, `"`)
	}
	return strings.ToLower(match[1])
}
