// Package ast defines the statements that a session can run, one per file. Package parse produces them and package
// engine executes them. The set is closed: a switch over Statement must name every case.
package ast

// Statement is one parsed statement.
type Statement interface{ statement() }

// Postgres is a statement of PostgreSQL's own grammar, kept as its text.
type Postgres struct {
	Text string // without the closing semicolon
	// Offset is the character position of Text in the query string, used for error positions.
	Offset int
}

func (Postgres) statement() {}

// Empty is an empty query string.
type Empty struct{}

func (Empty) statement() {}

// Params are the name = value pairs of a WITH or SET clause, in the order written. Values are kept as text.
type Params []Param

// Param is one name = value pair.
type Param struct{ Name, Value string }

// Map returns the values by name.
func (ps Params) Map() map[string]string {
	m := make(map[string]string, len(ps))
	for _, p := range ps {
		m[p.Name] = p.Value
	}
	return m
}
