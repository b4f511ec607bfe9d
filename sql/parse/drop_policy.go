package parse

import "foreshadow/sql/ast"

func dropPolicy(p *reader) ast.Statement {
	return ast.DropPolicy{IfExists: p.ifClause("exists"), Name: p.name()}
}
