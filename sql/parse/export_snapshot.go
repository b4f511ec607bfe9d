package parse

import "foreshadow/sql/ast"

func exportSnapshot(p *reader) ast.Statement {
	s := ast.ExportSnapshot{Name: p.name()}
	p.expect("to")
	s.Directory = p.text()
	return s
}
