package parse

import "foreshadow/sql/ast"

func testRelease(p *reader) ast.Statement {
	s := ast.TestRelease{Script: p.text()}
	if p.accept("on") {
		s.Name = p.name()
	} else {
		p.expect("at", "horizon")
		s.Horizon = p.typed("interval")
	}
	s.Params = p.with()
	return s
}
