package catalog

import "slices"

// Relations lists the relations of schema foreshadow.
//
// Each implementation (agent/shadow/views/NAME.sql, tablesView in agent/shadow, or a function in agent/frontend)
// returns these columns in this order. Add a new column in both places, then run make golden to update the manual.
var Relations = slices.Concat(
	shadowRelations, forecastRelations, governanceRelations, instanceRelations, operationRelations,
)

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
