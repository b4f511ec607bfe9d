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
	switch {
	case p.accept("when"):
		return p.condition(), "", ""
	case p.accept("every"):
		every = p.nonEmptyText()
		if p.accept("time", "zone") {
			zone = p.nonEmptyText()
		}
	}
	return nil, every, zone
}
