package parse

import "foreshadow/sql/ast"

func exportSnapshot(p *reader) ast.Statement {
	return ast.ExportSnapshot{Name: p.name(), Directory: p.after("to").text()}
}
