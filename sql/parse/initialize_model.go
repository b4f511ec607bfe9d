package parse

import "foreshadow/sql/ast"

func initializeModel(p *reader) ast.Statement {
	return ast.InitializeModel{Source: p.source("for"), Params: p.with()}
}
