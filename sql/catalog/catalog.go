// Package catalog defines the relations and functions of schema foreshadow, but does not implement them. They are
// created in the mirror, so that PostgreSQL itself describes them to client tools. The engine uses the definitions to
// validate arguments.
package catalog

import (
	"slices"
	"time"

	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// Relation is created as an empty table in the mirror.
type Relation struct {
	Name, Comment string
	Params        []Param // only of a Function
	Columns       []Column
}

// Column is a column of a relation or function result. Type is the PostgreSQL type name.
type Column struct{ Name, Type, Comment string }

// Function is a table function: a relation with parameters. On the mirror it returns no rows.
type Function = Relation

// Param is a function parameter. Default is SQL text; without it the argument is required. Numbers must be between Min
// and Max. Intervals must be positive and at most Max days.
type Param struct {
	Name, Type, Default string
	Min, Max            float64
}

// Check rejects an out-of-range value. Intervals are given in days.
func (p Param) Check(v float64) error {
	switch {
	case p.Type != "interval" && !(v >= p.Min && v <= p.Max):
		return sqlerr.New(sqlerr.InvalidParameterValue, "%s must be between %v and %v", p.Name, p.Min, p.Max)
	case p.Type == "interval" && v <= 0:
		return sqlerr.New(sqlerr.InvalidParameterValue, "%s must be positive", p.Name)
	case p.Type == "interval" && v > p.Max:
		days := map[bool]string{true: "day", false: "days"}[p.Max == 1]
		return sqlerr.New(sqlerr.InvalidParameterValue, "%s must be at most %v %s", p.Name, p.Max, days)
	}
	return nil
}

// Args holds a call's validated arguments by parameter name, with defaults applied. NULL arguments are absent.
type Args struct {
	Texts     map[string]string
	Numbers   map[string]float64
	Intervals map[string]time.Duration
	Notice    func(text string) // sends the caller a notice; may be nil
}

// MaxHorizon is the longest forecast horizon, in days.
const MaxHorizon = 3650

// AnyTime is the type of a parameter that accepts a timestamp, an LSN, or either as text. Each gets an overload.
const AnyTime = "text, timestamptz, pg_lsn"

var oids = map[string]uint32{
	"boolean": types.Bool, "integer": types.Int4, "bigint": types.Int8, "double precision": types.Float8,
	"oid": types.OID, "pg_lsn": types.LSN, "text": types.Text, "text[]": types.TextArray, "jsonb": types.JSONB,
	"timestamptz": types.TimestampTZ, "interval": types.Interval,
}

// OID returns the OID of the column's type.
func (c Column) OID() uint32 { return oids[c.Type] }

// OID returns the OID of the parameter's type, or 0 for AnyTime.
func (p Param) OID() uint32 { return oids[p.Type] }

// RelationNamed returns a relation, which must exist.
func RelationNamed(name string) Relation {
	return Relations[slices.IndexFunc(Relations, func(r Relation) bool { return r.Name == name })]
}

// FunctionNamed finds a function; ok is false for any other name.
func FunctionNamed(name string) (f Function, ok bool) {
	i := slices.IndexFunc(Functions, func(f Function) bool { return f.Name == name })
	if i < 0 {
		return f, false
	}
	return Functions[i], true
}

// ByTransaction returns the variant of a function that takes a transaction ID, or else the function itself.
func (f Function) ByTransaction() Function {
	for _, other := range Functions {
		if other.Name == f.Name && other.Params[0].Name == "xid" {
			return other
		}
	}
	return f
}
