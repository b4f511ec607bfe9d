package parse

import "foreshadow/sql/ast"

func alterInstance(p *reader) ast.Statement {
	s := ast.AlterInstance{IfExists: p.ifClause("exists"), Name: p.name()}
	switch {
	case p.accept("refresh"):
		s.Refresh, s.Params = true, p.with()
	case p.accept("reset"):
		s.Reset = true
	default:
		s.Params = p.after("set").params()
	}
	return s
}
