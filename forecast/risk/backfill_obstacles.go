package risk

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// rowWrite is an UPDATE or a DELETE that is to run in batches. A batch sees the changes of earlier ones, and runs again after an
// interruption. Neither may affect its result.
type rowWrite struct {
	node     *pg.Node
	target   *pg.RangeVar
	table    *Relation
	assigned []string // empty for DELETE
}

// obstacle returns the reason why batches could have another result than the statement, or "".
func (w rowWrite) obstacle() string {
	update := w.node.GetUpdateStmt()
	isUnrepeatable := func(n *pg.Node) bool {
		return w.usesOwnValue(n) && !w.isIdempotent(n.GetResTarget().Name, n.GetResTarget().Val)
	}
	switch {
	case slices.ContainsFunc(update.GetTargetList(), isUnrepeatable), slices.ContainsFunc(update.GetFromClause(), w.usesOwnValue):
		return withSteps("it computes a column from its own value, so its batches could not run again",
			replacementSteps(strings.Join(w.assigned, " and "), "a new column"))
	case w.readsTable(w.node) && (update != nil && w.readsAssignedValues() || update == nil && w.mayMatchMoreRowsLater()):
		return "it reads other rows of its table, which earlier batches would have changed"
	}
	return ""
}

func (w rowWrite) usesOwnValue(n *pg.Node) bool {
	return slices.ContainsFunc(nodes[*pg.ColumnRef](n), func(c *pg.ColumnRef) bool {
		return w.isOfTarget(c) && slices.Contains(w.assigned, pgquery.Last(c.Fields))
	})
}

func (w rowWrite) isOfTarget(c *pg.ColumnRef) bool {
	return len(c.Fields) == 1 || pgquery.Last(c.Fields[:len(c.Fields)-1]) == aliasOf(w.target)
}

// idempotentFunctions return their first argument unchanged if that is one of their results.
var idempotentFunctions = []string{"lower", "upper", "btrim", "ltrim", "rtrim", "abs", "round", "array_remove", "jsonb_strip_nulls"}

// isIdempotent reports whether assigning a value to a column twice has the same result as assigning it once.
func (w rowWrite) isIdempotent(column string, value *pg.Node) bool {
	const jsonbOID = 3802
	definition, _ := w.table.column(column)
	isKey := func(path *pg.Node) bool { // a position in an array is another element the next time
		constant := pgquery.Uncast(path).GetAConst().GetSval()
		return definition.Type == jsonbOID && constant != nil && !strings.ContainsAny(constant.Sval, "0123456789")
	}

	var arguments []*pg.Node
	switch n := pgquery.Content(value).(type) {
	case *pg.ColumnRef:
		return pgquery.Last(n.Fields) == column
	case *pg.CoalesceExpr:
		arguments = n.Args
	case *pg.FuncCall:
		if name := pgquery.Last(n.Funcname); slices.Contains(idempotentFunctions, name) || name == "jsonb_set" && isKey(n.Args[1]) {
			arguments = n.Args
		}
	case *pg.A_Expr:
		if operator := pgquery.Last(n.Name); (operator == "-" || operator == "#-") && isKey(n.Rexpr) {
			arguments = []*pg.Node{n.Lexpr}
		}
	}
	return len(arguments) > 0 && w.isIdempotent(column, arguments[0]) && !slices.ContainsFunc(arguments[1:], w.usesOwnValue)
}

// readsTable reports whether a part of the statement reads the changed table again.
func (w rowWrite) readsTable(n *pg.Node) bool {
	return slices.ContainsFunc(nodes[*pg.RangeVar](n), func(r *pg.RangeVar) bool { return r != w.target && r.Relname == w.target.Relname })
}

// readsAssignedValues reports whether an UPDATE may read what it has assigned to other rows, or may depend on their physical order.
func (w rowWrite) readsAssignedValues() bool {
	aliases := collect(nodes[*pg.RangeVar](w.node), aliasOf)
	isAssigned := func(c *pg.ColumnRef) bool { return slices.Contains(w.assigned, pgquery.Last(c.Fields)) }
	isOfOtherRow := func(c *pg.ColumnRef) bool {
		isWholeRow := pgquery.Last(c.Fields) == "" || slices.Contains(aliases, pgquery.Last(c.Fields))
		return isWholeRow || isAssigned(c) && !w.isOfTarget(c)
	}
	isAffected := func(s *pg.SelectStmt) bool {
		return s.LimitCount != nil && s.SortClause == nil || slices.ContainsFunc(nodes[*pg.ColumnRef](s), isAssigned)
	}
	return slices.ContainsFunc(nodes[*pg.ColumnRef](w.node), isOfOtherRow) || slices.ContainsFunc(nodes[*pg.SelectStmt](w.node), isAffected)
}

// mayMatchMoreRowsLater reports whether a DELETE may match a row only because others are gone. It cannot if it reads its table only
// through joins, IN and EXISTS, as when it removes duplicates.
func (w rowWrite) mayMatchMoreRowsLater() bool {
	return slices.ContainsFunc(nodes[*pg.Node](w.node), func(n *pg.Node) bool {
		switch part := pgquery.Content(n).(type) {
		case *pg.DeleteStmt, *pg.RangeVar, *pg.RangeSubselect:
			return false
		case *pg.BoolExpr:
			return part.Boolop == pg.BoolExprType_NOT_EXPR && w.readsTable(n)
		case *pg.SubLink:
			return part.SubLinkType != pg.SubLinkType_EXISTS_SUBLINK && part.SubLinkType != pg.SubLinkType_ANY_SUBLINK && w.readsTable(n)
		case *pg.JoinExpr:
			isInner := part.Jointype == pg.JoinType_JOIN_INNER || part.Jointype == pg.JoinType_JOIN_LEFT && !w.readsTable(part.Rarg)
			return !isInner && w.readsTable(n)
		case *pg.SelectStmt:
			summarizes := part.GroupClause != nil || part.HavingClause != nil || part.DistinctClause != nil || part.Larg != nil ||
				slices.ContainsFunc(part.TargetList, func(t *pg.Node) bool { return nodes[*pg.FuncCall](t) != nil })
			return (summarizes || part.LimitCount != nil || part.LimitOffset != nil) && w.readsTable(n)
		}
		return w.readsTable(n)
	})
}
