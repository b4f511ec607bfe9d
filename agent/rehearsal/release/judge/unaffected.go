package judge

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/lexer"
)

// limitedToTables matches changes that can affect only the statements on the tables that they name or lock.
var limitedToTables = regexp.MustCompile(
	`(?i)^\s*(((ALTER|DROP)\s+(TABLE|INDEX))|CREATE\s+(TABLE|INDEX|UNIQUE|TYPE|SEQUENCE)|INSERT|UPDATE|DELETE|COMMENT|` +
		`ANALYZE|SET|RESET|SHOW|SELECT|LOCK|$)`)

// unaffectedStatements returns the indexes of the statements that use none of the migration's tables. A pass does not
// depend on how well they were replayed.
func (r *Record) unaffectedStatements() map[int]bool {
	if r.Kind.ChangesServer() {
		return nil
	}
	for _, s := range r.Steps {
		for _, text := range lexer.Statements(s.Text) {
			if !s.IsQuery && !limitedToTables.MatchString(text) {
				return nil
			}
		}
	}

	touched := r.touchedNames()
	isTouched := func(u workload.Use) bool {
		_, table, _ := strings.Cut(u.Relation, ".")
		return touched.HasAny(slices.Collect(maps.Keys(r.withTables(difference.NamesIn(table))))...)
	}
	unaffected := map[int]bool{}
	for i, c := range r.Compared {
		unaffected[i] = len(c.Uses) > 0 && !slices.ContainsFunc(c.Uses, isTouched)
	}
	return unaffected
}
