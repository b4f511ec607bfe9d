package parse

import "foreshadow/sql/ast"

func createSnapshot(p *reader) ast.Statement {
	s := ast.CreateSnapshot{Name: p.name(), AsOf: p.after("as", "of").typed("timestamptz", "timestamp", "pg_lsn")}
	if p.accept("for") {
		s.Tables = p.after("tables").tables()
	}
	return s
}
