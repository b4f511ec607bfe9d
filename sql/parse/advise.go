package parse

import "foreshadow/sql/ast"

func advise(p *reader) ast.Statement {
	s := ast.Advise{Name: p.name()}
	if p.accept("with") {
		s.Params = p.params()
	}
	return s
}
