package statement

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// Term is a use of a column in a plan that an index could serve. It contains no value of a parameter.
type Term struct {
	Alias, Column string
	Key           string // the index key as SQL, such as email or lower(email)
	Place         Place  // Equal, Range, Pattern or Part in a condition; Other in a sort key
	Order         string // of a sort key, such as " DESC"
	// Predicate is set if the whole condition has no constant, as in deleted_at IS NULL or NOT done.
	Predicate string
}

// subplans matches the parts of a condition in EXPLAIN's output that are not SQL.
var subplans = regexp.MustCompile(`(EXISTS)?\((hashed )?(Sub|Init)Plan \w+\)(\.col\d+)?`)

var indexedOperators = map[string]Place{"=": Equal, "<": Range, "<=": Range, ">": Range, ">=": Range,
	"~~": Pattern, "~~*": Pattern, "@>": Part, "&&": Part, "?": Part, "?|": Part, "?&": Part, "@@": Part}

var sortOrder = regexp.MustCompile(`( DESC)?( NULLS (FIRST|LAST))?$`)

// Terms returns the terms of a node's conditions, and its leading sort keys. Each is a column, or lower or upper of a
// column. The plan must be VERBOSE.
func (p Plan) Terms() (conditions, order []Term) { return TermReader{}.Terms(p) }

// Terms is like Plan.Terms, but also returns the expressions that the reader accepts.
func (r TermReader) Terms(p Plan) (conditions, order []Term) {
	for _, text := range []string{p.Filter, p.IndexCond, p.RecheckCond, p.JoinFilter, p.HashCond, p.MergeCond} {
		conditions = append(conditions, r.conditionTerms(expression(text))...)
	}
	for _, text := range p.SortKey {
		suffix := sortOrder.FindString(text)
		t := r.term(expression(strings.TrimSuffix(text, suffix)), Other)
		if t == nil {
			break
		}
		t[0].Order = suffix
		order = append(order, t...)
	}
	return conditions, order
}

func expression(text string) *pg.Node {
	text = strings.NewReplacer("(ANY (", "((", "(ALL (", "((").Replace(subplans.ReplaceAllString(text, "(NULL)"))
	return pgquery.First("SELECT WHERE " + text).GetSelectStmt().GetWhereClause()
}

func (r TermReader) conditionTerms(n *pg.Node) (out []Term) {
	predicate := func(column *pg.Node, before, after string) []Term {
		t := r.term(column, Equal)
		for i := range t {
			t[i].Predicate = before + t[i].Key + after
		}
		return t
	}

	switch e, b, null := n.GetAExpr(), n.GetBoolExpr(), n.GetNullTest(); {
	case b.GetBoolop() == pg.BoolExprType_NOT_EXPR:
		return predicate(b.Args[0], "NOT ", "")
	case b != nil:
		for _, arg := range b.Args {
			out = append(out, r.conditionTerms(arg)...)
		}
		return out
	case null.GetNulltesttype() == pg.NullTestType_IS_NULL:
		return predicate(null.Arg, "", " IS NULL")
	case null != nil:
		return predicate(null.Arg, "", " IS NOT NULL")
	case n.GetBooleanTest() != nil:
		test := n.GetBooleanTest()
		return predicate(test.Arg, "", " "+strings.ReplaceAll(test.Booltesttype.String(), "_", " "))
	case e != nil:
		place := indexedOperators[pgquery.Last(e.Name)]
		if place == Other {
			return nil
		}
		return append(r.term(e.Lexpr, place), r.term(e.Rexpr, place)...)
	}
	return predicate(n, "", "")
}

// term returns one Term or none.
func (r TermReader) term(n *pg.Node, place Place) []Term {
	t := columnTerm(n, place)
	if !r.acceptsExpressions || t != nil && !convertsValue(n) {
		return t
	}
	return r.expressionTerm(n, place)
}

// columnTerm returns one Term if n is a column, or lower or upper of a column.
func columnTerm(n *pg.Node, place Place) []Term {
	n = pgquery.Uncast(n)
	before, after := "", ""
	if f := n.GetFuncCall(); len(f.GetArgs()) == 1 && slices.Contains([]string{"lower", "upper"}, pgquery.Last(f.Funcname)) {
		n, before, after = pgquery.Uncast(f.Args[0]), pgquery.Last(f.Funcname)+"(", ")"
	}
	name := pgquery.Strings(n.GetColumnRef().GetFields())
	if len(name) != 2 {
		return nil
	}
	return []Term{{Alias: name[0], Column: name[1], Key: before + pgquery.Ident(name[1]) + after, Place: place}}
}

// Bind replaces the parameters that have an entry in values with that SQL.
func Bind(sql string, values map[int]string) string {
	scanned, _ := pgquery.Scan(sql) // the server rejects a text that cannot be scanned
	for _, t := range slices.Backward(scanned.GetTokens()) {
		if n, _ := strconv.Atoi(strings.TrimPrefix(sql[t.Start:t.End], "$")); t.Token == pg.Token_PARAM && values[n] != "" {
			sql = sql[:t.Start] + "(" + values[n] + ")" + sql[t.End:]
		}
	}
	return sql
}
