package masking

import (
	"context"
	_ "embed" // the query for tables
	"slices"
)

// Schema is what masking must know of a database: its encoding and its tables. ByDefault says that PostgreSQL
// Anonymizer masks there what has no label.
type Schema struct {
	Encoding   string
	ByDefault  bool
	Relations  []Relation
	Composites []Relation // composite types
}

// Relation is a table, a partitioned table or a partition.
type Relation struct {
	OID          uint32
	Schema, Name string
	Composite    bool
	Columns      []ColumnInfo
	Parents      []string // of an inheriting table or a partition, as schema.table
	Bound        string   // of a partition, as PostgreSQL writes it
	PartitionKey string
	Keys         []KeyInfo
	References   []Reference
	Checks       []Check
}

// ColumnInfo is a column with the name of its base type in pg_type. Limit is the most characters that it takes, or
// digits before the point; 0 is any number.
type ColumnInfo struct {
	Name, Type         string
	Number             int16
	Limit              int
	NotNull, Generated bool
	Expression         string // of a generated column
	Default            string // of any other
	Domains            []string
}

// KeyInfo is a unique index or an exclusion constraint. Terms are its columns and expressions.
type KeyInfo struct {
	Name                           string
	Primary, Exclusion, NullsEqual bool
	Predicate                      string
	Terms, Operators               []string
}

// Reference is a foreign key. Full says MATCH FULL.
type Reference struct {
	Name, Relation string
	Full           bool
	Columns, To    []string
}

// Check is a check constraint. One of a domain says VALUE where it means the column.
type Check struct {
	Name, Domain, Expression string
	Valid                    bool
}

//go:embed sql/schema.sql
var schemaSQL string

const databaseSQL = `SELECT json_build_object('Encoding', pg_catalog.getdatabaseencoding(),
  'ByDefault', coalesce(pg_catalog.current_setting('anon.privacy_by_default', true), '') ~* '^(on|t|true|y|yes|1)$'
)::text`

// ReadSchema reads the tables from the catalog of the primary, or of a copy of its schema.
func ReadSchema(ctx context.Context, query Query) (Schema, error) {
	schema, err := readJSON[Schema](ctx, query, databaseSQL)
	if err != nil {
		return Schema{}, err
	}
	relations, err := readJSON[Relation](ctx, query, schemaSQL)
	for _, r := range relations {
		if r.Composite {
			schema[0].Composites = append(schema[0].Composites, r)
		} else {
			schema[0].Relations = append(schema[0].Relations, r)
		}
	}
	return schema[0], err
}

// Label is the table's name in rules, plans and reports.
func (r *Relation) Label() string { return r.Schema + "." + r.Name }

// column finds a column by its name. It returns the zero value if the column or the table does not exist.
func (r *Relation) column(name string) ColumnInfo {
	if r != nil {
		if i := slices.IndexFunc(r.Columns, func(c ColumnInfo) bool { return c.Name == name }); i >= 0 {
			return r.Columns[i]
		}
	}
	return ColumnInfo{}
}

// IDs returns the identity of every column, by schema.table.column.
func (s Schema) IDs() map[string]ColumnID {
	ids := map[string]ColumnID{}
	for _, r := range s.Relations {
		for _, c := range r.Columns {
			ids[r.Label()+"."+c.Name] = ColumnID{r.OID, c.Number}
		}
	}
	return ids
}
