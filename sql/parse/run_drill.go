package parse

import "foreshadow/sql/ast"

func runDrill(p *reader) ast.Statement { return ast.RunDrill{Name: p.name(), Params: p.with()} }
