package catalog

import (
	"fmt"
	"strings"

	"foreshadow/sql/history"
)

// AgentPublications is a condition on the publications p that only those of an agent meet. They have the default names, or
// the comment that the agent adds to others.
const AgentPublications = `(p.pubname IN ('foreshadow', 'foreshadow_inserts')
	OR obj_description(p.oid, 'pg_publication') LIKE '%read by foreshadow%')`

// possibleAgentPublications also includes every pair with an agent's naming, because an agent cannot comment on publications
// that it does not own. Such a pair can be a user's, so this condition may only withhold values, and never exempt from a check.
const possibleAgentPublications = `(` + AgentPublications + `
	OR EXISTS (SELECT FROM pg_publication q WHERE q.pubname = p.pubname || '_inserts' OR p.pubname = q.pubname || '_inserts'))`

// ExpandWithheld replaces {withheld} in a query with a SELECT of the relations whose values must not be read: the
// tables with a column list or row filter in the publications p that meet a condition, and the partitions, partitioned
// tables and views that show their rows.
func ExpandWithheld(query, condition string) string {
	return strings.ReplaceAll(query, "{withheld}", strings.Replace(sqlFile("withheld"), "{publications}", condition, 1))
}

// exclusionKeys returns each exclusion as OID.ATTNUM, in which attribute number 0 stands for a whole table.
func exclusionKeys(all history.Exclusions) []string {
	keys := make([]string, len(all))
	for i, e := range all {
		keys[i] = fmt.Sprintf("%d.%d", e.OID, e.Number)
	}
	return keys
}
