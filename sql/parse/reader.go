package parse

import (
	"slices"
	"strconv"

	"foreshadow/sql/ast"
	"foreshadow/sql/sqlerr"
)

// reader is the parser state. After the first error all methods do nothing, so that rules need no error checks.
type reader struct {
	sql    string
	tokens []token
	err    *sqlerr.Error
}

func (p *reader) peek() token { return p.tokens[0] }

func (p *reader) take() token {
	t := p.tokens[0]
	if t.kind != end {
		p.tokens = p.tokens[1:]
	}
	return t
}

func (p *reader) fail() {
	if p.err == nil {
		p.err = unexpected(p.sql, p.peek())
	}
}

// accept consumes the keywords if all of them come next.
func (p *reader) accept(keywords ...string) bool {
	if !p.next(keywords...) {
		return false
	}
	p.tokens = p.tokens[len(keywords):]
	return true
}

func (p *reader) next(keywords ...string) bool {
	if p.err != nil || len(p.tokens) < len(keywords) {
		return false
	}
	for i, k := range keywords {
		if t := p.tokens[i]; t.kind != word && t.kind != symbol || t.value != k {
			return false
		}
	}
	return true
}

// expect consumes the keywords, and fails at the first missing one.
func (p *reader) expect(keywords ...string) {
	for _, k := range keywords {
		if !p.accept(k) {
			p.fail()
			return
		}
	}
}

// after is like expect, but returns the reader, as in p.after("to").name().
func (p *reader) after(keywords ...string) *reader {
	p.expect(keywords...)
	return p
}

// optional calls read if the keywords come next, and otherwise returns the zero value.
func optional[T any](p *reader, read func() T, keywords ...string) (value T) {
	if p.accept(keywords...) {
		return read()
	}
	return value
}

// name takes an identifier, folded to lower case unless it was quoted.
func (p *reader) name() string { return p.valueOf(word, quotedWord) }

func (p *reader) text() string { return p.valueOf(text) }

// valueOf takes a token of one of the kinds, and fails at any other.
func (p *reader) valueOf(kinds ...kind) string {
	if p.err != nil || !slices.Contains(kinds, p.peek().kind) {
		p.fail()
		return ""
	}
	return p.take().value
}

// qualified reads a dotted name with least to most parts.
func (p *reader) qualified(least, most int) []string {
	out := []string{p.name()}
	for len(out) < most && p.accept(".") {
		out = append(out, p.name())
	}
	if len(out) < least {
		p.fail()
	}
	return out
}

// tables reads a list of optionally qualified table names.
func (p *reader) tables() (names [][]string) {
	for more := true; more; more = p.accept(",") {
		names = append(names, p.qualified(1, 2))
	}
	return names
}

// nonEmptyText reads a non-empty string constant, for clauses where "" means omitted.
func (p *reader) nonEmptyText() string {
	if p.peek().value == "" {
		p.fail()
	}
	return p.text()
}

// typed reads a string constant with an optional type prefix, as in interval '1 day'.
func (p *reader) typed(typeNames ...string) string {
	for _, n := range typeNames {
		if p.accept(n) {
			break
		}
	}
	return p.text()
}

func (p *reader) id() uint64 {
	n, err := strconv.ParseUint(p.peek().value, 10, 63)
	if err != nil {
		p.fail()
	}
	p.valueOf(number)
	return n
}

func (p *reader) ifClause(words ...string) bool { return p.accept(append([]string{"if"}, words...)...) }

// params takes (name = value, ...). A name given twice is an error.
func (p *reader) params() ast.Params {
	var out ast.Params
	p.expect("(")
	for more := true; more; more = p.accept(",") {
		at := p.peek()
		n := p.name()
		p.expect("=")
		v := p.value()
		for _, seen := range out {
			if seen.Name == n && p.err == nil {
				p.err = sqlerr.New(sqlerr.SyntaxError, "parameter \"%s\" specified more than once", n).At(position(p.sql, at.at))
			}
		}
		out = append(out, ast.Param{Name: n, Value: v})
	}
	p.expect(")")
	return out
}

// with reads an optional WITH (name = value, ...).
func (p *reader) with() ast.Params { return optional(p, p.params, "with") }

// value takes a string, a number, a word such as on, or interval '...'.
func (p *reader) value() string {
	p.accept("interval")
	if p.accept("-") {
		return "-" + p.valueOf(number)
	}
	p.accept("+")
	return p.valueOf(word, quotedWord, text, number)
}

func (p *reader) source(preposition string) string { return optional(p, p.name, preposition, "source") }

func (p *reader) reason() string { return optional(p, p.text, "reason") }

// finish fails if tokens remain, and returns the first error.
func (p *reader) finish() error {
	if p.peek().kind != end {
		p.fail()
	}
	if p.err != nil {
		return p.err
	}
	return nil
}
