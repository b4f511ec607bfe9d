package ast

// DropSnapshot is DROP SNAPSHOT name. It is governed.
type DropSnapshot struct{ Name string }

func (DropSnapshot) statement() {}
