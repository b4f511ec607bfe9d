package parse

import "foreshadow/sql/ast"

func alterInstance(p *reader) ast.Statement {
	return ast.AlterInstance{IfExists: p.ifClause("exists"), Name: p.name(), Params: p.after("set").params()}
}
