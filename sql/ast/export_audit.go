package ast

// ExportAudit is EXPORT AUDIT TO 'directory'.
type ExportAudit struct{ Folder string }

func (ExportAudit) statement() {}
