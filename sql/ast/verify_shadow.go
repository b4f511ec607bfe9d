package ast

// VerifyShadow is VERIFY SHADOW [TABLE t, ...], which compares the shadow with the primary. Tables holds qualified
// names; empty means all tables.
type VerifyShadow struct{ Tables [][]string }

func (VerifyShadow) statement() {}
