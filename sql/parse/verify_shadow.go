package parse

import "foreshadow/sql/ast"

func verifyShadow(p *reader) ast.Statement {
	if p.accept("table") {
		return ast.VerifyShadow{Tables: p.tables()}
	}
	return ast.VerifyShadow{}
}
