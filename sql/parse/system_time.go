//go:build cgo

package parse

import (
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/ast"
	"foreshadow/sql/pgquery"
)

// Plain is a parsed statement: a Foreshadow statement, or a PostgreSQL statement with its time clauses replaced by
// spaces, which preserves positions. SQL has the client's spelling and is sent to PostgreSQL. Meant is its Conforming
// form, and Tree its parse tree.
type Plain struct {
	Own        ast.Statement // nil for a PostgreSQL statement
	SQL, Meant string
	Periods    map[int]ast.Period // by the byte offset of the table's name
	Tree       *pg.ParseResult
}

// Read parses one statement.
func Read(sql, meant string) (*Plain, error) {
	st, err := Statement(meant)
	if err != nil {
		return nil, err
	}
	if _, ok := st.(ast.Postgres); !ok {
		return &Plain{Own: st}, nil
	}
	p, err := takeSystemTime(sql, meant)
	if err != nil {
		return nil, err
	}
	if p.Tree, err = pgquery.Parse(p.Meant); err != nil {
		return nil, syntaxError(err)
	}
	return &p, nil
}

// takeSystemTime extracts and blanks the time clauses after table names: FOR SYSTEM_TIME {AS OF x | BETWEEN x AND y |
// FROM x TO y}, AS OF x, or VERSIONS BETWEEN x AND y.
func takeSystemTime(sql, meant string) (Plain, error) {
	p := Plain{SQL: sql, Meant: meant}
	if low := strings.ToLower(meant); !strings.Contains(low, "system_time") && !strings.Contains(low, "versions") &&
		!strings.Contains(low, "of") {
		return p, nil
	}
	tokens, err := pgquery.Tokens(meant)
	if err != nil {
		return p, syntaxError(err)
	}

	c := &clause{sql: meant, tokens: tokens, out: [2][]byte{[]byte(sql), []byte(meant)}, periods: map[int]ast.Period{}}
	for i := 1; i+1 < len(c.tokens); i++ {
		switch {
		case c.is(i, "for") && c.is(i+1, "system_time"):
			err = c.take(i, i+2)
		case c.is(i, "versions") && c.is(i+1, "between") && c.fromItem(i):
			err = c.take(i, i+1)
		case c.is(i, "as") && c.is(i+1, "of") && c.starts(i+2) && c.fromItem(i):
			err = c.take(i, i)
		}
		if err != nil {
			return p, err
		}
	}
	return Plain{SQL: string(c.out[0]), Meant: string(c.out[1]), Periods: c.periods}, nil
}

// clause scans a statement's tokens for time clauses.
type clause struct {
	sql     string
	out     [2][]byte
	tokens  []*pg.ScanToken
	periods map[int]ast.Period
}

func (c *clause) raw(i int) string {
	if i < 0 || i >= len(c.tokens) {
		return ""
	}
	return c.sql[c.tokens[i].Start:c.tokens[i].End]
}

func (c *clause) kind(i int) pg.Token {
	if i >= len(c.tokens) {
		return pg.Token_NUL
	}
	return c.tokens[i].Token
}

func (c *clause) is(i int, w string) bool { return strings.EqualFold(c.raw(i), w) }

// name finds the first token of the table's name that ends before token i.
func (c *clause) name(i int) int {
	name := i - 1
	for c.is(name-1, ".") {
		name -= 2
	}
	return max(name, 0)
}

// fromItem reports whether a table name in FROM ends before token i. Elsewhere, VERSIONS and OF can be identifiers.
func (c *clause) fromItem(i int) bool {
	before := c.name(i) - 1
	return c.is(before, "from") || c.is(before, "join") || c.is(before, "only") || c.is(before, ",") || c.is(before, "(")
}

// starts reports whether token i begins a time. OF can be an alias, but none of these tokens can follow an alias.
func (c *clause) starts(i int) bool {
	switch c.kind(i) {
	case pg.Token_SCONST, pg.Token_PARAM, pg.Token_TIMESTAMP, pg.Token_CURRENT_TIMESTAMP, pg.Token_CURRENT_DATE:
		return true
	case pg.Token_IDENT:
		return c.is(i+1, "(") || c.is(i, "lsn") || c.kind(i+1) == pg.Token_SCONST
	}
	return false
}

// take parses and blanks the clause that begins at token i. Token at determines its kind.
func (c *clause) take(i, at int) error {
	p, last, err := c.period(at)
	if err != nil {
		return err
	}
	c.periods[int(c.tokens[c.name(i)].Start)] = p
	for _, out := range c.out {
		for b := c.tokens[i].Start; b < c.tokens[last].End; b++ {
			if out[b] != '\n' {
				out[b] = ' '
			}
		}
	}
	return nil
}

// period parses the times that begin at token i, and returns their last token.
func (c *clause) period(i int) (p ast.Period, last int, err error) {
	separator := "and"
	switch {
	case c.is(i, "as") && c.is(i+1, "of"):
		p.To, last, err = c.time(i+2, "")
		return p, last, err
	case c.is(i, "between"):
		p.Kind = ast.Between
	case c.is(i, "from"):
		p.Kind, separator = ast.FromTo, "to"
	default:
		return p, i, c.unexpected(i)
	}
	if p.From, last, err = c.time(i+1, "minvalue"); err != nil {
		return p, last, err
	}
	if !c.is(last+1, separator) {
		return p, last, c.unexpected(last + 1)
	}
	p.To, last, err = c.time(last+2, "maxvalue")
	return p, last, err
}

// time parses a point in time and returns its text and last token. It ignores a TIMESTAMP [WITH TIME ZONE] or LSN
// prefix, so a literal keeps its own zone. The keyword unbounded yields an empty text.
func (c *clause) time(i int, unbounded string) (text string, last int, err error) {
	switch {
	case c.is(i, "timestamp") && c.is(i+1, "with") && c.is(i+2, "time") && c.is(i+3, "zone"):
		i += 4
	case c.is(i, "timestamp") || c.is(i, "lsn"):
		i++
	}
	if unbounded != "" && c.is(i, unbounded) {
		return "", i, nil
	}
	if last, err = c.expression(i); err != nil {
		return "", last, err
	}
	return c.sql[c.tokens[i].Start:c.tokens[last].End], last, nil
}

// expression finds the last token of: operand { (+ | - | *) operand }. An operand is a constant, parameter, call or
// parenthesized expression, with an optional type prefix or casts.
func (c *clause) expression(i int) (int, error) {
	last, err := c.operand(i)
	for err == nil && (c.is(last+1, "+") || c.is(last+1, "-") || c.is(last+1, "*")) {
		last, err = c.operand(last + 2)
	}
	return last, err
}

func (c *clause) operand(i int) (int, error) {
	last := i
	switch t := c.kind(i); {
	case t == pg.Token_SCONST, t == pg.Token_PARAM, t == pg.Token_ICONST, t == pg.Token_FCONST:
	case t == pg.Token_ASCII_40:
		last = c.closing(i)
	case c.kind(i+1) == pg.Token_SCONST: // timestamptz '...'
		last = i + 1
	case c.is(i+1, "("):
		last = c.closing(i + 1)
	case c.is(i, "current_timestamp"), c.is(i, "current_date"):
	default:
		return i, c.unexpected(i)
	}
	if last < 0 {
		return i, c.unexpected(len(c.tokens))
	}
	for c.is(last+1, "::") && last+2 < len(c.tokens) {
		last += 2
	}
	return last, nil
}

// closing finds the parenthesis that closes the one at i, or -1.
func (c *clause) closing(i int) int {
	for depth := 0; i < len(c.tokens); i++ {
		switch c.tokens[i].Token {
		case pg.Token_ASCII_40:
			depth++
		case pg.Token_ASCII_41:
			if depth--; depth == 0 {
				return i
			}
		}
	}
	return -1
}

func (c *clause) unexpected(i int) error {
	if i >= len(c.tokens) {
		return unexpected(c.sql, token{kind: end, at: len(c.sql)})
	}
	return unexpected(c.sql, token{kind: word, raw: c.raw(i), at: int(c.tokens[i].Start)})
}
