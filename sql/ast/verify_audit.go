package ast

// VerifyAudit is VERIFY AUDIT, which recomputes the hash chain.
type VerifyAudit struct{}

func (VerifyAudit) statement() {}
