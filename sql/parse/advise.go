package parse

import "foreshadow/sql/ast"

func advise(p *reader) ast.Statement { return ast.Advise{Name: p.name(), Params: p.with()} }
