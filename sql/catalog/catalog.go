// Package catalog defines schema foreshadow: the relations and functions that the agent adds to the source's own,
// each in one place. The mirror creates them from SQL, so that PostgreSQL itself describes them to every tool; the
// engine checks arguments by them. It says nothing of how they are answered.
package catalog

import (
	"slices"
	"strings"
	"time"

	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// Relation is a table in PostgreSQL's eyes. It has no rows on the mirror.
type Relation struct {
	Name, Comment string
	Columns       []Column
}

// Column is a column of a relation or of what a function returns. Type is PostgreSQL's name.
type Column struct{ Name, Type, Comment string }

// Function is a table function. On the mirror it returns no rows.
type Function struct {
	Name, Comment string
	Params        []Param
	Columns       []Column
}

// Param is a parameter with its default, as SQL has it; without one it must be given. Numbers lie between Min and Max.
// An interval is positive and at most Max days long.
type Param struct {
	Name, Type, Default string
	Min, Max            float64
}

// Check refuses a value that is out of bounds; that of an interval is given in days.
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

// Args are the arguments of a call by the names of their parameters, within the bounds and with the defaults. What is
// NULL is missing.
type Args struct {
	Texts     map[string]string
	Numbers   map[string]float64
	Intervals map[string]time.Duration
	Notice    func(text string) // sends the caller a notice; may be nil
}

// AnyTime is the type of a parameter that takes a time, a position, or the text of one: there is a function for each.
const AnyTime = "text, timestamptz, pg_lsn"

var oids = map[string]uint32{
	"boolean": types.Bool, "integer": types.Int4, "bigint": types.Int8, "double precision": types.Float8,
	"oid": types.OID, "pg_lsn": types.LSN, "text": types.Text, "text[]": types.TextArray, "jsonb": types.JSONB,
	"timestamptz": types.TimestampTZ, "interval": types.Interval,
}

// OID is that of the column's type.
func (c Column) OID() uint32 { return oids[c.Type] }

// OID is that of the parameter's type, 0 for AnyTime.
func (p Param) OID() uint32 { return oids[p.Type] }

func relation(name, comment string, lines ...string) Relation {
	return Relation{name, comment, columns(lines...)}
}

// columns reads lines as in CREATE TABLE: "name type, name type", or one column with its comment behind " -- ".
func columns(lines ...string) (out []Column) {
	for _, line := range lines {
		line, said, _ := strings.Cut(line, " -- ")
		for _, c := range strings.Split(line, ", ") {
			name, typ, _ := strings.Cut(c, " ")
			out = append(out, Column{name, typ, said})
		}
	}
	return out
}

// RelationNamed finds a relation that is defined here.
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
