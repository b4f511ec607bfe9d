package catalog

import (
	_ "embed"
)

//go:embed edges.sql
var edgesSQL string

//go:embed narrow_references.sql
var narrowReferencesSQL string

//go:embed key.sql
var keySQL string

// NarrowReferencesSQL returns a JSON object for each integer key that is referenced by columns of a smaller type.
var NarrowReferencesSQL = edgesSQL + narrowReferencesSQL

// KeySQL describes a key or sequence that reaches a maximum, the columns that must be widened with it, and the objects
// that depend on them. $1 is a JSON object with the fields Object and Max. The result is one JSON object.
var KeySQL = edgesSQL + keySQL
