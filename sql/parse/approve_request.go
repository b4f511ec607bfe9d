package parse

import "foreshadow/sql/ast"

func approveRequest(p *reader) ast.Statement {
	s := ast.ApproveRequest{ID: p.id(), Hash: optional(p, p.text, "hash")}
	if p.accept("signature") {
		s.Signed, s.Signature = true, p.text()
	}
	return s
}
