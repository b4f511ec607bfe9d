package rewrite

import (
	"fmt"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/sqlerr"
)

// DuckDB's planner cannot be interrupted, so its input is limited here. A statement beyond a limit is rejected with
// SQLSTATE 0A000, and PostgreSQL then runs it over copied rows.

const (
	// maxRepeated is the longest argument that may be printed several times. DuckDB evaluates repeated arguments faster
	// than a lambda, and can use them to skip rows.
	maxRepeated = 1000
	// maxWork bounds the bytes of all intermediate texts; stepWork is added for each expression.
	maxWork  = 64 << 20
	stepWork = 100
	// maxSQL bounds the text for DuckDB, which may be much longer than PostgreSQL's.
	maxSQL = 4 << 20
	// maxAlternatives is how many AND and OR a disjunction may hold before it is hidden from the optimizer.
	maxAlternatives = 200
	// maxInlined bounds inlinedSize.
	maxInlined = 1 << 20
	// maxExpanded bounds the definitions of views in a statement, which can double with each level of views.
	maxExpanded = 2 << 20
	// maxFilterWork bounds the bytes of all syntax trees that a Fallback translates to find conditions for its tables.
	maxFilterWork = 2 << 20
)

const tooComplex = "a statement of this complexity is not supported by the shadow"

// once applies a translation that may print its arguments several times. Long arguments are bound to a variable
// instead, so that the text grows linearly with nesting depth.
func once(translate func(args []value) value, args ...value) value {
	direct := translate(slices.Clone(args))
	if !slices.ContainsFunc(args, func(a value) bool { return !a.konst && len(a.sql) > maxRepeated }) {
		return direct
	}
	var fields []string
	variables, size := slices.Clone(args), 0
	for i, a := range args {
		size += len(a.sql)
		if !a.konst && !a.untyped() { // bind short ones too: a lambda cannot contain a subquery
			fields = append(fields, fmt.Sprintf("a%d: %s", i, a.sql))
			variables[i].sql = fmt.Sprintf("y.a%d", i)
		}
	}
	if len(direct.sql) < size+maxRepeated {
		return direct
	}
	bound := translate(variables)
	bound.sql = "list_transform([{" + strings.Join(fields, ", ") + "}], lambda y: " + bound.sql + ")[1]"
	return bound
}

// anyOf joins conditions with OR. Long disjunctions are hidden from the optimizer, which needs quadratic time for them.
func anyOf(conditions []string) string {
	text := "(" + strings.Join(conditions, " OR ") + ")"
	if strings.Count(text, " OR ")+strings.Count(text, " AND ") > maxAlternatives {
		return hideFromOptimizer(text)
	}
	return text
}

// inlinedSize is the size of a column's expression after a planner has inlined the columns it references. Both engines
// inline, so referencing a subquery's column twice doubles their work.
func inlinedSize(v value, columns int) int {
	if columns > maxInlined {
		panic(refusal{sqlerr.New(sqlerr.StatementTooComplex, "the expression is too large once its subqueries are merged").
			WithHint("End some of the nested subqueries or WITH queries with OFFSET 0."), v.at})
	}
	return len(v.sql) + columns
}

// spend accounts for generated text, and aborts the translation if it is too long or canceled.
func (c *converter) spend(text string) {
	if c.in.Interrupted != nil && c.in.Interrupted() != nil {
		panic(refusal{err: sqlerr.From(c.in.Interrupted())})
	}
	c.work += stepWork + len(text)
	refuseIf(c.work > maxWork || len(text) > maxSQL, 0, tooComplex)
}

// These limits keep DuckDB 1.5.6's planner at a few seconds. TestLimits in agent/e2e checks them.
const (
	// maxStacked bounds aggregations of aggregations: each one doubles the time of filter pushdown.
	maxStacked = 14
	// maxJoins limits the joins that are ordered together. An outer join counts as 1, and an inner join as innerJoin.
	maxJoins  = 150
	innerJoin = 3
	// maxAlternations bounds the levels at which AND and OR alternate within one condition.
	maxAlternations = 48
	// maxGroupingSets bounds the hash tables of one GROUP BY, each of which takes megabytes.
	maxGroupingSets = 256
	// maxOperators bounds queries and joins; a window or DISTINCT counts as three.
	maxOperators = 700
	// maxCallCost bounds the sum over all calls of callCost and the square of the call's depth in its expression.
	maxCallCost = 30_000_000
	callCost    = 600
)

// shape holds the properties of a query in which planning time is superlinear.
type shape struct {
	stacked int // nested aggregations
	joins   int // see maxJoins
}

func (s shape) with(o shape) shape { return shape{max(s.stacked, o.stacked), s.joins + o.joins} }

func (s *shape) addJoin(inner bool) {
	if inner {
		s.joins += innerJoin
	} else {
		s.joins++
	}
}

// addSubquery counts a subquery in an expression. DuckDB joins with it, and aggregates it first unless it is IN.
func (s *shape) addSubquery(query shape, scalar bool) {
	s.stacked = max(s.stacked, query.stacked+1)
	s.addJoin(!scalar)
	if scalar {
		s.joins -= query.joins
	}
}

// closed checks a complete query and returns its shape as seen by enclosing queries.
func (s shape) closed(n *pg.SelectStmt) shape {
	if n.Op != pg.SetOperation_SETOP_NONE {
		return shape{stacked: s.stacked}
	}
	refuseIf(s.stacked > maxStacked || s.joins > maxJoins || groupingSets(n.GroupClause) > maxGroupingSets, 0, tooComplex)
	if len(n.GroupClause) > 0 || oneRow(n) {
		return shape{stacked: s.stacked + 1}
	}
	return s
}

// alternations returns how often the operator changes on the deepest path through a condition.
func alternations(n *pg.BoolExpr) (most int) {
	for _, arg := range n.Args {
		if inner := arg.GetBoolExpr(); inner != nil && inner.Boolop == n.Boolop {
			most = max(most, alternations(inner))
		} else if inner != nil {
			most = max(most, alternations(inner)+1)
		}
	}
	return most
}

// groupingSets counts the sets of a GROUP BY. PostgreSQL has checked that there are at most 4,096.
func groupingSets(items []*pg.Node) int {
	product := 1
	for _, item := range items {
		switch set := item.GetGroupingSet(); set.GetKind() {
		case pg.GroupingSetKind_GROUPING_SET_ROLLUP:
			product *= len(set.Content) + 1
		case pg.GroupingSetKind_GROUPING_SET_CUBE:
			product <<= len(set.Content)
		case pg.GroupingSetKind_GROUPING_SET_SETS:
			sum := 0
			for i := range set.Content {
				sum += groupingSets(set.Content[i : i+1])
			}
			product *= sum
		}
	}
	return product
}

// checkPlannable refuses a translated statement that has too many operators, or too many or too deep calls.
func checkPlannable(body string) {
	var depths []int // of the open parentheses, each within its own query
	cost, operators, depth, innermost := 0, 0, 0, false
	for i, part := range strings.Split(body, "'") {
		if i%2 == 1 { // a string constant
			continue
		}
		operators += strings.Count(part, "SELECT ") + strings.Count(part, " JOIN ") +
			3*(strings.Count(part, " OVER (")+strings.Count(part, "(DISTINCT "))
		for at, c := range part {
			switch c {
			case '(', '[', '{':
				depths, depth = append(depths, depth), depth+1
				if strings.HasPrefix(part[at:], "(SELECT ") {
					depth = 0
				}
				cost, innermost = cost+callCost+depth*depth, true
			case ')', ']', '}':
				if innermost { // usually a cast of a constant; a list may have 65,535 of them
					cost, innermost = cost-callCost*3/4, false
				}
				depths, depth = depths[:len(depths)-1], depths[len(depths)-1]
			}
		}
	}
	refuseIf(cost > maxCallCost || operators > maxOperators, 0, tooComplex)
}
