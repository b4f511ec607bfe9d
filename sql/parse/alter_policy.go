package parse

import "foreshadow/sql/ast"

// alterPolicy requires at least one clause, in the order of CREATE.
func alterPolicy(p *reader) ast.Statement {
	s := ast.AlterPolicy{Name: p.name()}
	if p.peek().kind == end {
		p.fail()
	}
	s.When, s.Every, s.TimeZone = p.trigger()
	s.Params = optional(p, p.params, "set")
	if p.next("do") {
		s.Do, s.Action, s.Notice = p.action()
	}
	return s
}
