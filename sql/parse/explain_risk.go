package parse

import (
	"strings"
	"unicode/utf8"

	"foreshadow/sql/ast"
)

// explainRisk takes everything before a final AT HORIZON as the DDL, without checking it.
func explainRisk(p *reader) ast.Statement {
	if p.peek().kind == end {
		p.fail()
		return ast.ExplainRisk{}
	}

	var s ast.ExplainRisk
	tokens := p.tokens
	last := len(tokens) - 1 // the end token
	for i := max(last-4, 1); i < last; i++ {
		tail := &reader{sql: p.sql, tokens: tokens[i:]}
		if !tail.accept("at", "horizon") {
			continue
		}
		s.Horizon = tail.typed("interval")
		if tail.peek().kind != end {
			tail.fail()
		}
		p.err, last = tail.err, i
		break
	}

	first := tokens[0]
	s.DDL = strings.TrimRight(p.sql[first.at:tokens[last].at], "; \t\r\n")
	s.Offset = utf8.RuneCountInString(p.sql[:first.at])
	if first.kind == text && last == 1 {
		s.DDL, s.Offset = first.value, -1
	}
	p.tokens = tokens[len(tokens)-1:]
	return s
}
