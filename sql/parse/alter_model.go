package parse

import "foreshadow/sql/ast"

func alterModel(p *reader) ast.Statement { return ast.AlterModel{Params: p.after("set").params()} }
