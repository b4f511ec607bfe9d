package rewrite

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

var tableAlias = regexp.MustCompile(`\bt\d+\.`)

// readsOnly reports whether an expression references no other table. A string constant can make it return false
// wrongly, or true for an expression that references no table at all.
func readsOnly(sql string, t *table) bool {
	return slices.Equal(slices.Compact(tableAlias.FindAllString(sql, -1)), []string{t.alias + "."})
}

// restrictions returns the conditions on single tables that an OR in a translated WHERE implies, each preceded by AND.
// For (a.x = 1 AND b.y = 2) OR (a.x = 3 AND b.y = 4), DuckDB would otherwise join all rows before it filters them.
//
// If equalities restrict one table, the join passes its few keys to the scans of the others. Testing ranges there as well
// would cost more than it saves.
func (e *expressions) restrictions(s *scope, where *pg.Node) (text string) {
	for _, or := range conjuncts(where) {
		if or.GetBoolExpr().GetBoolop() != pg.BoolExprType_OR_EXPR || len(e.conditions[or]) > 10*maxRepeated {
			continue
		}
		var equalities, others string
		for _, t := range s.tables {
			switch sql, selective := e.restriction(or.GetBoolExpr().Args, t); {
			case sql == "" || readsOnly(e.conditions[or], t):
			case selective:
				equalities += " AND " + sql
			default:
				others += " AND " + sql
			}
		}
		text += cmp.Or(equalities, others)
	}
	return text
}

// restriction returns the condition that the branches of an OR imply for a table, or "". It is selective if every branch
// has an equality. DuckDB itself extracts the conditions that all branches share.
func (e *expressions) restriction(branches []*pg.Node, t *table) (sql string, selective bool) {
	uses := map[string]int{}
	for _, branch := range branches {
		for _, c := range conjuncts(branch) {
			uses[e.conditions[c]]++
		}
	}

	var implied []string
	selective = true
	for _, branch := range branches {
		own := slices.DeleteFunc(slices.Clone(conjuncts(branch)), func(c *pg.Node) bool {
			sql := e.conditions[c]
			return uses[sql] >= len(branches) || !readsOnly(sql, t) || fallible(c) ||
				strings.Contains(sql, " DISTINCT FROM ") // see boolExpr
		})
		if len(own) == 0 {
			return "", false
		}
		selective = selective && slices.ContainsFunc(own, func(c *pg.Node) bool { // IN has this name too
			return slices.Equal(pgquery.Strings(c.GetAExpr().GetName()), []string{"="})
		})
		implied = append(implied, "("+quote.Join(own, " AND ", func(c *pg.Node) string { return e.conditions[c] })+")")
	}
	return anyOf(implied), selective
}
