package parse

import "foreshadow/sql/ast"

func createCopy(p *reader) ast.Statement {
	return ast.ManageCopy{Verb: ast.CreateCopy, Conditional: p.ifClause("not", "exists"), Name: p.name(),
		Instance: p.after("of").name(), Params: p.with()}
}

func resetCopy(p *reader) ast.Statement {
	s := ast.ManageCopy{Verb: ast.ResetCopy, Name: p.name(), Instance: p.after("of").name()}
	p.expect("reset")
	return s
}

func dropCopy(p *reader) ast.Statement {
	return ast.ManageCopy{Verb: ast.DropCopy, Conditional: p.ifClause("exists"), Name: p.name(),
		Instance: p.after("of").name()}
}
