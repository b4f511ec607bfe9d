package parse

import "foreshadow/sql/ast"

func dropSnapshot(p *reader) ast.Statement { return ast.DropSnapshot{Name: p.name()} }
