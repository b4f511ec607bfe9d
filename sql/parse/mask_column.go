package parse

import "foreshadow/sql/ast"

func maskColumn(p *reader) ast.Statement   { return maskRules(p, false) }
func unmaskColumn(p *reader) ast.Statement { return maskRules(p, true) }

// maskRules reads the list of rules. The leading words of the first one have been read.
func maskRules(p *reader, remove bool) ast.Statement {
	var s ast.MaskColumn
	for {
		s.Rules = append(s.Rules, maskRule(p, remove))
		if !p.accept(",") {
			return s
		}
		if remove = p.accept("unmask"); !remove {
			p.expect("mask")
		}
		p.expect("column")
	}
}

func maskRule(p *reader, remove bool) ast.MaskRule {
	r := ast.MaskRule{Column: p.qualified(2, 3), Remove: remove}
	if remove || !p.accept("using") {
		return r
	}
	r.Method = p.name()
	for k := p.peek().kind; k == text || k == number || p.next("-"); k = p.peek().kind {
		r.Arguments = append(r.Arguments, p.value())
		if p.next(",", "mask") || p.next(",", "unmask") || !p.accept(",") {
			return r
		}
	}
	if len(r.Arguments) > 0 { // trailing comma
		p.fail()
	}
	return r
}
