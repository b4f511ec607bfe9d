package parse

import "foreshadow/sql/ast"

func createSnapshot(p *reader) ast.Statement {
	s := ast.CreateSnapshot{Name: p.name(), AsOf: p.after("as", "of").typed("timestamptz", "timestamp", "pg_lsn")}
	if p.accept("for") {
		s.Tables = p.after("tables").tables()
	}
	return s
}

func dropSnapshot(p *reader) ast.Statement { return ast.DropSnapshot{Name: p.name()} }

func verifySnapshot(p *reader) ast.Statement { return ast.VerifySnapshot{Name: p.name()} }

func exportSnapshot(p *reader) ast.Statement {
	return ast.ExportSnapshot{Name: p.name(), Directory: p.after("to").text()}
}

func verifyAudit(*reader) ast.Statement { return ast.VerifyAudit{} }

func exportAudit(p *reader) ast.Statement { return ast.ExportAudit{Directory: p.after("to").text()} }

func verifyShadow(p *reader) ast.Statement {
	return ast.VerifyShadow{Tables: optional(p, p.tables, "table")}
}
