package rewrite

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// For a.k IN (SELECT b.k FROM b WHERE b.x > (correlated subquery)), DuckDB evaluates the correlated subquery for all
// rows of b, even if the outer conditions leave few values of a.k. The query on b therefore first keeps only the rows
// whose key is among those values. This is valid for a conjunct of WHERE, where only a match counts.

// findCandidates records, for each such subquery of a WHERE clause, a query for all keys that can match.
func (e *expressions) findCandidates(s *scope, where *pg.Node) {
	all := conjuncts(where)
	if s.parent != nil || len(all) > maxCandidateConditions {
		return
	}
	for _, c := range all {
		link := c.GetSubLink()
		n := link.GetSubselect().GetSelectStmt()
		if link.GetSubLinkType() != pg.SubLinkType_ANY_SUBLINK || len(link.OperName) > 0 || !filtersOnly(n) ||
			len(n.DistinctClause) > 0 || !anywhere(n.WhereClause, isScalarSubquery) {
			continue
		}
		if key, t := s.integerColumn(link.Testexpr); t != nil {
			if conditions := append(e.ownConditions(s, all, t), e.semiJoins(s, all, t)...); len(conditions) > 0 {
				e.candidates[n] = keysWhere(key, t, conditions)
			}
		}
	}
}

// maxCandidateConditions bounds the work of findCandidates, which is cubic in the number of conditions.
const maxCandidateConditions = 16

func isScalarSubquery(n *pg.SubLink) bool { return n.SubLinkType == pg.SubLinkType_EXPR_SUBLINK }

// integerColumn resolves a reference to an integer column of a stored relation. The table is nil for anything else.
func (s *scope) integerColumn(n *pg.Node) (string, *table) {
	if n.GetColumnRef() == nil {
		return "", nil
	}
	v, ok := s.find(pgquery.Strings(n.GetColumnRef().Fields))
	i := slices.IndexFunc(s.tables, func(t *table) bool { return t.item != "" && readsOnly(v.sql, t) })
	if !ok || i < 0 || !isInt(v.oid) || v.opaque || v.stored != v.sql {
		return "", nil
	}
	return v.sql, s.tables[i]
}

// ownConditions translates the conditions that read only one table and cannot fail.
func (e *expressions) ownConditions(s *scope, all []*pg.Node, t *table) (own []string) {
	for _, c := range all {
		if fallible(c) || hasSubquery(c) {
			continue
		}
		if sql := e.filter(s, c); readsOnly(sql, t) {
			own = append(own, sql)
		}
	}
	return own
}

// semiJoins turns a table's joins with filtered tables into IN conditions, which cannot multiply its rows.
func (e *expressions) semiJoins(s *scope, all []*pg.Node, t *table) (tests []string) {
	for _, c := range all {
		x := c.GetAExpr()
		if x.GetKind() != pg.A_Expr_Kind_AEXPR_OP || len(x.Name) != 1 || pgquery.Last(x.Name) != "=" {
			continue
		}
		key, from := s.integerColumn(x.Lexpr)
		otherKey, other := s.integerColumn(x.Rexpr)
		if other == t {
			key, from, otherKey, other = otherKey, other, key, from
		}
		if from != t || other == t || other == nil {
			continue
		}
		if own := e.ownConditions(s, all, other); own != nil {
			tests = append(tests, "("+key+" IN "+keysWhere(otherKey, other, own)+")")
		}
	}
	return tests
}

// keysWhere prints a subquery that reads a table again. Its alias hides that of the outer query.
func keysWhere(key string, t *table, conditions []string) string {
	return "(SELECT " + key + " FROM " + t.item + " WHERE " + strings.Join(conditions, " AND ") + ")"
}

// amongCandidates returns a condition, followed by AND, that limits a subquery to the keys that can match, or "". The
// subquery's WHERE must be translated already.
func (e *expressions) amongCandidates(s *scope, n *pg.SelectStmt) string {
	keys := e.candidates[n]
	if keys == "" || *s.correlated || s.innerReferences == 0 || len(n.TargetList) != 1 {
		return ""
	}
	key, t := s.integerColumn(n.TargetList[0].GetResTarget().Val)
	if t == nil {
		return ""
	}
	return "(" + key + " IN " + keys + ") AND "
}
