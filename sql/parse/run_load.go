package parse

import "foreshadow/sql/ast"

func runLoad(p *reader) ast.Statement {
	return ast.RunLoad{Name: p.name(), Duration: p.after("for").typed("interval"), Params: p.with()}
}
