package parse

import "foreshadow/sql/ast"

func createInstance(p *reader) ast.Statement {
	s := ast.CreateInstance{IfNotExists: p.ifClause("not", "exists"), Name: p.name(), Source: p.source("from")}
	switch {
	case p.accept("at", "horizon"):
		s.Horizon = p.typed("interval")
	case p.accept("as", "of"):
		s.AsOf = p.typed("timestamptz", "timestamp", "pg_lsn")
	}
	s.Params = p.with()
	return s
}
