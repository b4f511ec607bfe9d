package ast

// ExplainRisk is EXPLAIN RISK ddl [AT HORIZON interval], which estimates the impact of a schema change. DDL is one
// statement, or a script given as a string constant. Offset is its character position in the statement.
type ExplainRisk struct {
	DDL     string
	Offset  int
	Horizon string // kept as text; empty is now
}

func (ExplainRisk) statement() {}
