package ast

// MaskColumn is a comma-separated list of MASK COLUMN schema.table.column [USING method [argument, ...]] and UNMASK
// COLUMN schema.table.column. It is governed as one request.
type MaskColumn struct{ Rules []MaskRule }

// MaskRule is one element of a MaskColumn.
type MaskRule struct {
	Column    []string // as written; the schema is optional
	Method    string   // "" selects a method by the column's type
	Arguments []string
	Remove    bool
}

func (MaskColumn) statement() {}
