package parse

import "foreshadow/sql/ast"

func resumePolicy(p *reader) ast.Statement { return ast.ResumePolicy{Name: p.name()} }
