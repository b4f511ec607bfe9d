package masking

import (
	"context"
	_ "embed" // for go:embed
	"slices"
)

// Schema holds the encoding and the tables of a database. ByDefault is true if PostgreSQL Anonymizer masks unlabeled
// columns there.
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
	Parents      []string // inheritance or partition parents, as schema.table
	Bound        string   // partition bound, as PostgreSQL prints it
	PartitionKey string
	Keys         []KeyInfo
	References   []Reference
	Checks       []Check
}

// ColumnInfo describes a column. Type is the pg_type name of its base type. Limit is the maximum number of characters,
// or of digits before the decimal point; 0 means unlimited.
type ColumnInfo struct {
	Name, Type         string
	Number             int16
	Limit              int
	NotNull, Generated bool
	Expression         string // of a generated column
	Default            string // of other columns
	Domains            []string
}

// KeyInfo is a unique index or an exclusion constraint. Terms are its columns and expressions.
type KeyInfo struct {
	Name                           string
	Primary, Exclusion, NullsEqual bool
	Predicate                      string
	Terms, Operators               []string
}

// Reference is a foreign key. Full is true for MATCH FULL.
type Reference struct {
	Name, Relation string
	Full           bool
	Columns, To    []string
}

// Check is a check constraint. The expression of a domain constraint refers to the column as VALUE.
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
