package pgquery

import (
	"foreshadow/sql/lexer"
	"foreshadow/sql/sqlerr"
)

// PostgreSQL does not check for a cancel request while it analyzes and plans the following constructs. Its time grows
// with the cube of the number of windows or chained WITH queries, and doubles with each test that is nested in the left
// operand of BETWEEN or IN. It grows with the square of the expressions in ORDER BY or GROUP BY. The limits keep that
// time at a few seconds.
const (
	maxWindows     = 500
	maxWithQueries = 300
	maxNestedTests = 14
	maxOperators   = 30_000
)

// planningCost counts these constructs in the tokens of a statement.
type planningCost struct {
	previous             lexer.Token
	windows, withQueries int
	operators            int
	tests                int   // the deepest nesting of tests in the current parentheses
	operand              int   // the same in the parentheses that were closed last
	outer                []int // the values of tests in the enclosing parentheses
}

func (c *planningCost) add(t lexer.Token) error {
	switch {
	case t.Kind == lexer.Comment:
		return nil
	case t.Is(";"):
		*c = planningCost{}
	case t.Kind == lexer.Operator && !t.Is("::") && !c.previous.Is(",") && !c.previous.Is("("): // not a cast or a sign
		c.operators++
	case t.Is("("):
		if c.previous.Is("over") {
			c.windows++
		} else if c.previous.Is("as") || c.previous.Is("materialized") {
			c.withQueries++
		}
		c.outer, c.tests, c.operand = append(c.outer, c.tests), 0, 0
	case t.Is(")") && len(c.outer) > 0:
		last := len(c.outer) - 1
		c.operand, c.tests, c.outer = c.tests, max(c.tests, c.outer[last]), c.outer[:last]
	case t.Is("between"), t.Is("in"):
		c.tests, c.operand = max(c.tests, c.operand+1), 0
	case t.Is("and"), t.Is("or"), t.Is(","), t.Is("where"), t.Is("when"), t.Is("on"), t.Is("having"):
		c.operand = 0
	}

	c.previous = t
	switch {
	case c.windows > maxWindows:
		return sqlerr.New(sqlerr.StatementTooComplex, "the statement defines more than %d windows", maxWindows).
			WithHint("Define each window once, in a WINDOW clause.")
	case c.withQueries > maxWithQueries:
		return sqlerr.New(sqlerr.StatementTooComplex, "the statement has more than %d WITH queries", maxWithQueries).
			WithHint("Store intermediate results in a temporary table.")
	case c.operators > maxOperators:
		return sqlerr.New(sqlerr.StatementTooComplex, "the statement has more than %d operators", maxOperators).
			WithHint("Use IN, = ANY or a join with VALUES instead of many comparisons.")
	case c.tests > maxNestedTests:
		return sqlerr.New(sqlerr.StatementTooComplex, "BETWEEN and IN are nested more than %d levels deep", maxNestedTests).
			WithHint("Compute the inner tests in a subquery.")
	}
	return nil
}
