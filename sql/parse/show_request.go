package parse

import "foreshadow/sql/ast"

// showRequest leaves a bare SHOW request to PostgreSQL, where it names a setting.
func showRequest(p *reader) ast.Statement {
	if p.peek().kind == end {
		return nil
	}
	id, plan := p.id(), p.accept("plan")
	return ast.ShowRequest{ID: id, Plan: plan, Summary: !plan && p.accept("summary")}
}
