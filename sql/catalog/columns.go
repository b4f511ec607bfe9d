package catalog

// Constructors of columns, one for each type.
var (
	boolean     = columnOfType("boolean")
	integer     = columnOfType("integer")
	bigint      = columnOfType("bigint")
	double      = columnOfType("double precision")
	oid         = columnOfType("oid")
	lsn         = columnOfType("pg_lsn")
	text        = columnOfType("text")
	textArray   = columnOfType("text[]")
	jsonb       = columnOfType("jsonb")
	timestamptz = columnOfType("timestamptz")
	interval    = columnOfType("interval")
)

func columnOfType(typeName string) func(name string) Column {
	return func(name string) Column { return Column{Name: name, Type: typeName} }
}

// comment returns the column with a comment, which client tools and the manual show.
func (c Column) comment(description string) Column {
	c.Comment = description
	return c
}
