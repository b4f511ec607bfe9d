package judge

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/sql/lexer"
)

// limitedToTables matches changes that can affect only the statements on the objects that they name or lock.
var limitedToTables = regexp.MustCompile(`(?i)^\s*((ALTER|DROP)\s+(TABLE|INDEX|VIEW|TRIGGER)|` +
	`CREATE\s+(OR\s+REPLACE\s+)?(TABLE|INDEX|UNIQUE|TYPE|SEQUENCE|VIEW|TRIGGER|FUNCTION)|` +
	`INSERT|UPDATE|DELETE|COMMENT|ANALYZE|SET|RESET|SHOW|SELECT|LOCK|;|$)`)

// actsOnRows matches changes whose effect on a statement appears only if the statement finds rows.
var actsOnRows = regexp.MustCompile(`(?i)\b(CHECK|UNIQUE|PRIMARY|REFERENCES|EXCLUDE|GENERATED|TRIGGER|FUNCTION|VIEW|` +
	`SECURITY|SET\s+NOT\s+NULL)\b|\bALTER\s+(COLUMN\s+)?\S+\s+(SET\s+DATA\s+)?TYPE\b`)

// unaffectedStatements returns the indexes of the statements for which a pass does not depend on how well they were
// replayed. They use none of the migration's objects, or they ran with the same plan and nothing new acts on their rows.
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
	actedOn := difference.Names{}
	for i, s := range r.Steps {
		if actsOnRows.MatchString(s.Text) {
			maps.Copy(actedOn, r.namesOfStep(i))
		}
	}

	unaffected := map[int]bool{}
	for i, c := range r.Compared {
		if len(c.Uses) == 0 {
			continue
		}
		objects := r.objectsOf(i)
		ranAlike := c.Kind == Replayed && !c.replanned() && c.After.Result().Failed() == 0 && c.Before.Result().Failed() == 0
		unaffected[i] = !touched.HasAny(objects...) || (ranAlike && !actedOn.HasAny(objects...))
	}
	return unaffected
}

// objectsOf returns the names of the tables, views and functions that a statement of the load uses.
func (r *Record) objectsOf(statement int) []string {
	names := difference.NamesIn(r.Projection.Statements[statement].Text)
	maps.DeleteFunc(names, func(name string, _ bool) bool { return r.Owners[name] == nil })
	for _, u := range r.Compared[statement].Uses {
		_, table, _ := strings.Cut(u.Relation, ".")
		maps.Copy(names, difference.NamesIn(table))
	}
	return slices.Collect(maps.Keys(r.Owners.WithTables(names)))
}
