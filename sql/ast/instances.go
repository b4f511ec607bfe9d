package ast

// InitializeModel is INITIALIZE PREDICTIVE MODEL [FOR SOURCE s] [WITH (...)]. It is governed.
type InitializeModel struct {
	Source string // "" means the connection's source
	Params Params
}

func (InitializeModel) statement() {}

// AlterModel is ALTER PREDICTIVE MODEL SET (...). It is governed.
type AlterModel struct{ Params Params }

func (AlterModel) statement() {}

// ActivateInstances is ACTIVATE | DEACTIVATE PREDICTIVE INSTANCES [FOR SOURCE s]. Activation is governed; either
// account deactivates.
type ActivateInstances struct {
	Active bool
	Source string
}

func (ActivateInstances) statement() {}

// CreateInstance is CREATE PREDICTIVE INSTANCE name [FROM SOURCE s] [AT HORIZON interval | AS OF ts] [WITH (...)]. It
// is governed. Horizon and AsOf are kept as text; at most one is set.
type CreateInstance struct {
	Name        string
	IfNotExists bool
	Source      string
	Horizon     string
	AsOf        string
	Params      Params
}

func (CreateInstance) statement() {}

// AlterInstance is ALTER PREDICTIVE INSTANCE [IF EXISTS] name SET (...). It is governed.
type AlterInstance struct {
	Name     string
	IfExists bool
	Params   Params
}

func (AlterInstance) statement() {}

// DropInstance is DROP PREDICTIVE INSTANCE [IF EXISTS] name. It is governed.
type DropInstance struct {
	Name     string
	IfExists bool
}

func (DropInstance) statement() {}

// SwitchOver is SWITCH OVER TO name [WITH (...)]: a successor becomes the primary. It is governed.
type SwitchOver struct {
	Name   string
	Params Params
}

func (SwitchOver) statement() {}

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
