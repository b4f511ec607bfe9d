package parse

import (
	"strconv"
	"strings"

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

// name takes an identifier, folded to lower case unless it was quoted.
func (p *reader) name() string {
	if t := p.peek(); p.err == nil && (t.kind == word || t.kind == quotedWord) {
		p.take()
		return t.value
	}
	p.fail()
	return ""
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

func (p *reader) text() string {
	if t := p.peek(); p.err == nil && t.kind == text {
		p.take()
		return t.value
	}
	p.fail()
	return ""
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
	t := p.peek()
	n, err := strconv.ParseUint(t.value, 10, 63)
	if p.err != nil || t.kind != number || err != nil {
		p.fail()
		return 0
	}
	p.take()
	return n
}

func (p *reader) ifClause(words ...string) bool { return p.accept(append([]string{"if"}, words...)...) }

// params takes (name = value, ...). A name given twice is an error.
func (p *reader) params() ast.Params {
	var out ast.Params
	p.expect("(")
	for p.err == nil {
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
		if !p.accept(",") {
			break
		}
	}
	p.expect(")")
	return out
}

// value takes a string, a number, a word such as on, or interval '...'.
func (p *reader) value() string {
	p.accept("interval")
	sign := ""
	if p.accept("-") {
		sign = "-"
	} else {
		p.accept("+")
	}
	t := p.peek()
	if p.err != nil || t.kind == end || t.kind == symbol {
		p.fail()
		return ""
	}
	if sign != "" && t.kind != number {
		p.fail()
		return ""
	}
	p.take()
	return sign + t.value
}

func (p *reader) source(preposition string) string {
	if !p.accept(preposition, "source") {
		return ""
	}
	return p.name()
}

func (p *reader) reason() string {
	if !p.accept("reason") {
		return ""
	}
	return p.text()
}

func keywords(lead string) []string { return strings.Fields(lead) }
