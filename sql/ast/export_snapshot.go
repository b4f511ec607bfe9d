package ast

// ExportSnapshot is EXPORT SNAPSHOT name TO 'directory'.
type ExportSnapshot struct{ Name, Folder string }

func (ExportSnapshot) statement() {}
