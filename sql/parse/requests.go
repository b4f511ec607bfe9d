package parse

import "foreshadow/sql/ast"

// showRequest leaves a bare SHOW request to PostgreSQL, where it names a setting.
func showRequest(p *reader) ast.Statement {
	if p.peek().kind == end {
		return nil
	}
	id, plan := p.id(), p.accept("plan")
	return ast.ShowRequest{ID: id, Plan: plan, Summary: !plan && p.accept("summary")}
}

func approveRequest(p *reader) ast.Statement {
	s := ast.ApproveRequest{ID: p.id(), Hash: optional(p, p.text, "hash")}
	if p.accept("signature") {
		s.Signed, s.Signature = true, p.text()
	}
	return s
}

func rejectRequest(p *reader) ast.Statement {
	return ast.RejectRequest{ID: p.id(), Reason: p.reason()}
}

func revokeApproval(p *reader) ast.Statement { return ast.RevokeApproval{ID: p.id()} }

func withdrawRequest(p *reader) ast.Statement { return ast.WithdrawRequest{ID: p.id()} }

func resolveRequest(p *reader) ast.Statement {
	s := ast.ResolveRequest{ID: p.id(), Executed: p.after("as").accept("executed")}
	if !s.Executed {
		p.expect("failed")
	}
	return s
}

func freeze(p *reader) ast.Statement { return ast.Freeze{Reason: p.reason()} }

func unfreeze(p *reader) ast.Statement { return ast.Unfreeze{Reason: p.reason()} }
