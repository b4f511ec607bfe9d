package parse

import "foreshadow/sql/ast"

func verifyShadow(p *reader) ast.Statement {
	return ast.VerifyShadow{Tables: optional(p, p.tables, "table")}
}
