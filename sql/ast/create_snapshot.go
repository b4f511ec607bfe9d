package ast

// CreateSnapshot is CREATE SNAPSHOT name AS OF 'time' [FOR TABLES table, ...]. It is governed.
type CreateSnapshot struct {
	Name   string
	AsOf   string
	Tables [][]string // optionally schema-qualified names; empty means all
}

func (CreateSnapshot) statement() {}
