package catalog

import (
	_ "embed"
	"strings"

	"foreshadow/forecast"
)

//go:embed relations.txt
var relationsText string

// Relations lists the relations of schema foreshadow, which are defined in relations.txt.
var Relations = parseRelations(relationsText)

func parseRelations(text string) (all []Relation) {
	text = strings.NewReplacer("\n      ", " ", "$LIMIT_KINDS", strings.Join(forecast.LimitKinds, ", ")).Replace(text)
	for line := range strings.SplitSeq(text, "\n") {
		if list, indented := strings.CutPrefix(line, "  "); indented {
			last := &all[len(all)-1]
			last.Columns = append(last.Columns, columns(list)...)
		} else if line != "" && line[0] != '#' {
			name, comment, _ := strings.Cut(line, " -- ")
			all = append(all, Relation{Name: name, Comment: comment})
		}
	}
	return all
}

// Hidden lists the columns that contain the application's query texts, each with a condition that selects the affected
// rows. As in PostgreSQL, only roles that may read all statistics see them. Text written by account members, such as
// requests and policies, is public. Text that can contain row values, such as failure reasons, is restricted to members
// in agent/frontend.
var Hidden = map[string]map[string]string{
	"instance_backtests":   {"statement": "TRUE"},
	"latest_load":          {"query": "TRUE"},
	"load_forecast":        {"query": "TRUE"},
	"plan_changes":         {"statement": "TRUE", "plan_now": "TRUE", "plan_then": "TRUE", "what": "TRUE"},
	"rehearsal_statements": {"statement": "TRUE", "plan": "TRUE"},
	"series":               {"description": "s.kind = 'load'"},
}

// HiddenPlans is the subset of Hidden that is also hidden from account members. Statements are normalized, but a plan
// can contain row values.
var HiddenPlans = map[string]map[string]string{
	"plan_changes":         {"plan_now": "TRUE", "plan_then": "TRUE", "what": "TRUE"},
	"rehearsal_statements": {"plan": "TRUE"},
}
