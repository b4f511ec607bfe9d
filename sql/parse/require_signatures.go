package parse

import "foreshadow/sql/ast"

func requireSignatures(p *reader) ast.Statement {
	s := ast.RequireSignatures{Required: !p.accept("no")}
	p.expect("signatures")
	return s
}
