package parse

import "foreshadow/sql/ast"

func verifySnapshot(p *reader) ast.Statement { return ast.VerifySnapshot{Name: p.name()} }
