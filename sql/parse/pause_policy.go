package parse

import "foreshadow/sql/ast"

func pausePolicy(p *reader) ast.Statement { return ast.PausePolicy{Name: p.name(), Reason: p.reason()} }
