package parse

import "foreshadow/sql/ast"

func switchOver(p *reader) ast.Statement { return ast.SwitchOver{Name: p.name(), Params: p.with()} }
