package parse

import "foreshadow/sql/ast"

func exportAudit(p *reader) ast.Statement { return ast.ExportAudit{Directory: p.after("to").text()} }
