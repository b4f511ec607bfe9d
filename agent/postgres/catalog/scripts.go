package catalog

// NarrowReferencesSQL returns a JSON object for each integer key that is referenced by columns of a smaller type.
var NarrowReferencesSQL = sqlFile("edges") + sqlFile("narrow_references")

// KeySQL describes a key or sequence that reaches a maximum, the columns that must be widened with it, and the objects
// that depend on them. $1 is a JSON object with the fields Object and Max. The result is one JSON object.
var KeySQL = sqlFile("edges") + sqlFile("key")

// ColumnsSQL selects the columns of all relations. It is meant for scripts that users run without the agent.
var ColumnsSQL = sqlFile("columns")
