package parse

import "foreshadow/sql/ast"

func createPolicy(p *reader) ast.Statement {
	s := ast.CreatePolicy{IfNotExists: p.ifClause("not", "exists"), Name: p.name()}
	if s.When, s.Every, s.TimeZone = p.trigger(); s.When == nil && s.Every == "" {
		p.fail()
	}
	s.Params = p.with()
	s.Do, s.Action, s.Notice = p.action()
	return s
}

// trigger reads an optional WHEN condition or EVERY 'cron' [TIME ZONE 'zone'].
func (p *reader) trigger() (when *ast.Condition, every, zone string) {
	if p.accept("every") {
		return nil, p.nonEmptyText(), optional(p, p.nonEmptyText, "time", "zone")
	}
	return optional(p, p.condition, "when"), "", ""
}
