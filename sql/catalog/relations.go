package catalog

import (
	_ "embed"
	"fmt"
	"strings"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

var (
	//go:embed relations.txt
	relationsText string
	//go:embed functions.txt
	functionsText string
)

// Relations lists the relations of schema foreshadow.
var Relations = parseEntries(relationsText)

// Functions lists the table functions of schema foreshadow. Implementations receive only arguments within their ranges.
var Functions = parseEntries(functionsText)

// parseEntries reads the format that the two files describe.
func parseEntries(text string) (all []Relation) {
	text = strings.NewReplacer("\n      ", " ", "$LIMIT_KINDS", strings.Join(forecast.LimitKinds, ", "), "$ANY_TIME", AnyTime,
		"$MAX_HORIZON", fmt.Sprint(MaxHorizon), "$TOTAL_LOAD", series.LoadTotalTimeMS.Name).Replace(text)
	for line := range strings.SplitSeq(text, "\n") {
		line, comment, _ := strings.Cut(line, " -- ")
		if param, ok := strings.CutPrefix(line, "  IN "); ok {
			last := &all[len(all)-1]
			last.Params = append(last.Params, parseParam(param))
		} else if columns, ok := strings.CutPrefix(line, "  "); ok {
			last := &all[len(all)-1]
			for column := range strings.SplitSeq(columns, ", ") {
				name, typ, _ := strings.Cut(column, " ")
				last.Columns = append(last.Columns, Column{name, typ, comment})
			}
		} else if line != "" && line[0] != '#' {
			all = append(all, Relation{Name: line, Comment: comment})
		}
	}
	return all
}

func parseParam(line string) (p Param) {
	line, bounds, _ := strings.Cut(line, " RANGE ")
	_, _ = fmt.Sscan(bounds, &p.Min, &p.Max) // both stay zero without a range
	line, p.Default, _ = strings.Cut(line, " DEFAULT ")
	p.Name, p.Type, _ = strings.Cut(line, " ")
	return p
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
