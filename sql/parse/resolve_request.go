package parse

import "foreshadow/sql/ast"

func resolveRequest(p *reader) ast.Statement {
	s := ast.ResolveRequest{ID: p.id(), Executed: p.after("as").accept("executed")}
	if !s.Executed {
		p.expect("failed")
	}
	return s
}
