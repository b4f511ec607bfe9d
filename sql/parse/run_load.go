package parse

import "foreshadow/sql/ast"

func runLoad(p *reader) ast.Statement {
	s := ast.RunLoad{Name: p.name()}
	p.expect("for")
	s.Duration, s.Params = p.typed("interval"), p.with()
	return s
}
