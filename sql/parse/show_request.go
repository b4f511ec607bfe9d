package parse

import "foreshadow/sql/ast"

// showRequest leaves a bare SHOW request to PostgreSQL, where it names a setting.
func showRequest(p *reader) ast.Statement {
	if p.peek().kind == end {
		return nil
	}
	return ast.ShowRequest{ID: p.id(), Plan: p.accept("plan")}
}
