package ast

// ExportAudit is EXPORT AUDIT TO 'directory'.
type ExportAudit struct{ Directory string }

func (ExportAudit) statement() {}
