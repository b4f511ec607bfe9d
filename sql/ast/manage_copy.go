package ast

// ManageCopy is one of these statements:
//
//	CREATE PREDICTIVE COPY [IF NOT EXISTS] name OF instance [WITH (...)]
//	ALTER PREDICTIVE COPY name OF instance RESET
//	DROP PREDICTIVE COPY [IF EXISTS] name OF instance
type ManageCopy struct {
	Verb           CopyVerb
	Conditional    bool // IF [NOT] EXISTS
	Name, Instance string
	Params         Params
}

// CopyVerb is the first word of a ManageCopy.
type CopyVerb string

// The verbs of ManageCopy.
const (
	CreateCopy CopyVerb = "CREATE"
	ResetCopy  CopyVerb = "ALTER"
	DropCopy   CopyVerb = "DROP"
)

func (ManageCopy) statement() {}
