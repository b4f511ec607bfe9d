package pgquery

import (
	"strings"

	"foreshadow/sql/lexer"
	"foreshadow/sql/sqlerr"
)

// MaxDepth is how many levels a statement may have. A join, a set operation and each operator in a chain such as
// a + b + c are one level each, a parenthesis or CASE is at least one, and a subquery four. Lists, AND and OR add none.
const MaxDepth = 2000

const (
	queryLevels = 4
	// maxTokens bounds the parser's time and memory. It is above what the engine accepts from a client.
	maxTokens = 1_000_000
	// maxRescanned limits the bytes that the scanner rereads; see rescanned.
	maxRescanned = 10 << 20
)

var (
	errTooDeep = sqlerr.New(sqlerr.StatementTooComplex, "the statement is nested more than %d levels deep", MaxDepth).
			WithDetail("Each parenthesis, CASE, join, set operation and operator in a chain counts as a level.").
			WithHint("Split the statement, or use a list such as IN, VALUES or concat() instead of a chain.")
	errTooLong = sqlerr.New(sqlerr.StatementTooComplex, "the text is too long to be parsed").
			WithHint("Split it into parts of fewer than %d words, operators and comments.", maxTokens)
)

// Check refuses a text that is too deep or too long for the parser. It takes linear time and calls no C code.
func Check(sql string) error {
	if len(sql) < 100 { // too short to reach any limit
		return nil
	}
	d, tokens, cost := newDepth(), 0, planningCost{}
	for t := range lexer.Tokens(sql) {
		if tokens++; tokens > maxTokens {
			return errTooLong
		}
		if err := cost.add(t); err != nil {
			return err
		}
		d.add(t)
		if d.levels() > MaxDepth {
			return errTooDeep
		}
	}
	if rescanned(sql) > maxRescanned {
		return errTooLong
	}
	return nil
}

// rescanned counts the operator characters that directly follow each "/*". PostgreSQL's scanner reads all of them at
// the start of every comment, which takes quadratic time for "/**//**/...".
func rescanned(sql string) (bytes int) {
	comments := 0
	for i := range len(sql) {
		switch {
		case strings.HasPrefix(sql[i:], "/*"):
			comments++
		case comments > 0 && strings.IndexByte("+-*/<>=~!@#%^&|`?", sql[i]) < 0:
			comments = 0
		}
		bytes += comments
	}
	return bytes
}

// depth estimates from a statement's tokens how deep its syntax tree is. The tree is never deeper than a small multiple
// of the estimate, whatever the tokens are.
type depth struct {
	groups  []group // the statement, and the parentheses and CASE expressions that are open in it
	chained int     // joins and set operations, whose chains continue across commas
	named   bool    // the previous token was "." or AS, so that a keyword is a name
}

// group is a list of expressions. The current one is at most as deep as its operators plus its deepest inner group.
type group struct {
	outer     int // the levels above the group
	own       int // the levels of a query itself
	operators int // in the current expression
	inner     int // the deepest closed group in the current expression
	deepest   int // of the previous expressions
	isCase    bool
	between   bool // the next AND belongs to BETWEEN
}

func newDepth() *depth { return &depth{groups: []group{{}}} }

func (g *group) levels() int { return g.own + max(g.deepest, g.operators+g.inner) }

func (g *group) endExpression() {
	g.deepest, g.operators, g.inner = max(g.deepest, g.operators+g.inner), 0, 0
}

func (d *depth) top() *group { return &d.groups[len(d.groups)-1] }

func (d *depth) levels() int { return d.chained + d.top().outer + d.top().levels() }

func (d *depth) open(isCase bool) {
	g := d.top()
	d.groups = append(d.groups, group{outer: g.outer + max(1, g.own+g.operators), isCase: isCase})
}

func (d *depth) close() {
	if len(d.groups) > 1 {
		levels := d.top().levels()
		d.groups = d.groups[:len(d.groups)-1]
		d.top().inner = max(d.top().inner, levels)
	}
}

func (d *depth) add(t lexer.Token) {
	switch {
	case t.Kind == lexer.Comment:
		return
	case t.Kind == lexer.Operator: // the scanner splits signs off the end of an operator
		d.top().operators += 1 + strings.Count(t.Value[1:], "+") + strings.Count(t.Value[1:], "-")
	case t.Kind == lexer.Mark, t.Kind == lexer.Word && !d.named:
		d.addWord(t.Value)
	}
	d.named = t.Is(".") || t.Is("as") && !d.named
}

func (d *depth) addWord(word string) {
	switch g := d.top(); word {
	case "(", "[", "case":
		d.open(word == "case")
	case ")", "]":
		for d.top().isCase { // CASE was a column's label
			d.close()
		}
		d.close()
	case "end":
		if g.isCase {
			d.close()
		}
	case "select", "values":
		g.own = queryLevels
	case "union", "intersect", "except", "join":
		d.chained++
		g.endExpression()
	case "between":
		g.operators, g.between = g.operators+1, true
	case "is", "isnull", "notnull", "not", "in", "like", "ilike", "similar", "collate", "at", "operator":
		g.operators++
	case "and":
		if !g.between {
			g.endExpression()
		}
		g.between = false
	case ",", "or", "when", "then", "else":
		g.endExpression()
	case ";":
		if len(d.groups) == 1 {
			*g, d.chained = group{}, 0
		}
	}
}
