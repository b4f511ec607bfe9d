package ledger

import (
	"slices"
	"strings"
)

// IsToolTable reports whether a table, named without its schema, is the history or lock table of a migration tool.
// Because applications also use the name "migrations", such a table counts only if columns, which may be any subset of
// its columns, has none that is unknown to the tools.
func IsToolTable(table string, columns ...string) bool {
	table = strings.ToLower(table)
	if table != "migrations" {
		return columnsOf(table) != nil
	}

	known := strings.Fields("id migration name hash batch timestamp executed_at run_on applied_at version")
	return !slices.ContainsFunc(columns, func(name string) bool { return !slices.Contains(known, strings.ToLower(name)) })
}
