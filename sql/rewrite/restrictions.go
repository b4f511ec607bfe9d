package rewrite

import (
	"regexp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
)

var tableAlias = regexp.MustCompile(`\bt\d+\.`)

// readsOnly reports whether an expression references no other table. A string constant can make it return false
// wrongly, or true for an expression that references no table at all.
func readsOnly(sql string, t *table) bool {
	return slices.Equal(slices.Compact(tableAlias.FindAllString(sql, -1)), []string{t.alias + "."})
}

// restrictions returns the conditions on single tables that an OR in a translated WHERE implies, each preceded by AND.
// For (a.x = 1 AND b.y = 2) OR (a.x = 3 AND b.y = 4), DuckDB would otherwise join all rows before it filters them.
func (e *expressions) restrictions(s *scope, where *pg.Node) (text string) {
	for _, or := range conjuncts(where) {
		if or.GetBoolExpr().GetBoolop() != pg.BoolExprType_OR_EXPR || len(e.conditions[or]) > 10*maxRepeated {
			continue
		}
		for _, t := range s.tables {
			var branches []string
			for _, branch := range or.GetBoolExpr().Args {
				var own []string
				for _, c := range conjuncts(branch) {
					sql := e.conditions[c]
					if readsOnly(sql, t) && !fallible(c) && !strings.Contains(sql, " DISTINCT FROM ") { // see boolExpr
						own = append(own, sql)
					}
				}
				branches = append(branches, "("+strings.Join(own, " AND ")+")")
			}
			if !slices.Contains(branches, "()") && !readsOnly(e.conditions[or], t) {
				text += " AND " + anyOf(branches)
			}
		}
	}
	return text
}
