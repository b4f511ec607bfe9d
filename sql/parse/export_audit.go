package parse

import "foreshadow/sql/ast"

func exportAudit(p *reader) ast.Statement {
	p.expect("to")
	return ast.ExportAudit{Directory: p.text()}
}
