package ast

// ExportSnapshot is EXPORT SNAPSHOT name TO 'directory'.
type ExportSnapshot struct{ Name, Directory string }

func (ExportSnapshot) statement() {}
