package parse

import "foreshadow/sql/ast"

func createSnapshot(p *reader) ast.Statement {
	s := ast.CreateSnapshot{Name: p.name()}
	p.expect("as", "of")
	s.AsOf = p.typed("timestamptz", "timestamp", "pg_lsn")
	if p.accept("for") {
		p.expect("tables")
		s.Tables = p.tables()
	}
	return s
}
