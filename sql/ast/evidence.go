package ast

// CreateSnapshot is CREATE SNAPSHOT name AS OF 'time' [FOR TABLES table, ...]. It is governed.
type CreateSnapshot struct {
	Name   string
	AsOf   string
	Tables [][]string // optionally schema-qualified names; empty means all
}

func (CreateSnapshot) statement() {}

// DropSnapshot is DROP SNAPSHOT name. It is governed.
type DropSnapshot struct{ Name string }

func (DropSnapshot) statement() {}

// VerifySnapshot is VERIFY SNAPSHOT name, which rereads the rows and compares them with the digest from the snapshot's
// creation.
type VerifySnapshot struct{ Name string }

func (VerifySnapshot) statement() {}

// ExportSnapshot is EXPORT SNAPSHOT name TO 'directory'.
type ExportSnapshot struct{ Name, Directory string }

func (ExportSnapshot) statement() {}

// VerifyAudit is VERIFY AUDIT, which recomputes the hash chain.
type VerifyAudit struct{}

func (VerifyAudit) statement() {}

// ExportAudit is EXPORT AUDIT TO 'directory'.
type ExportAudit struct{ Directory string }

func (ExportAudit) statement() {}

// VerifyShadow is VERIFY SHADOW [TABLE t, ...], which compares the shadow with the primary. Tables holds qualified
// names; empty means all tables.
type VerifyShadow struct{ Tables [][]string }

func (VerifyShadow) statement() {}
