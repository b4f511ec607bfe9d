package masking

import (
	"context"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
)

// Schema holds the encoding and the tables of a database. ByDefault is true if PostgreSQL Anonymizer masks unlabeled
// columns there.
type Schema struct {
	Encoding   string
	ByDefault  bool
	Relations  []catalog.Table
	Composites []catalog.Table // composite types
}

const databaseSQL = `SELECT json_build_object('Encoding', pg_catalog.getdatabaseencoding(),
  'ByDefault', coalesce(pg_catalog.current_setting('anon.privacy_by_default', true), '') ~* '^(on|t|true|y|yes|1)$'
)::text`

// ReadSchema reads the tables from the catalog of the primary, or of a copy of its schema.
func ReadSchema(ctx context.Context, query catalog.Query) (Schema, error) {
	schema, err := catalog.Decode[Schema](ctx, query, databaseSQL)
	if err != nil {
		return Schema{}, err
	}
	relations, err := catalog.TablesAndTypes(ctx, query)
	for _, r := range relations {
		if r.Kind == "c" {
			schema[0].Composites = append(schema[0].Composites, r)
		} else {
			schema[0].Relations = append(schema[0].Relations, r)
		}
	}
	return schema[0], err
}

// typeName returns the name by which plans know a column's base type. Arrays begin with an underscore.
func typeName(c catalog.Column) string {
	array := ""
	if c.Category == "A" {
		array = "_"
	}
	switch {
	case c.Enum:
		return array + "enum"
	case c.Composite != "" && array != "":
		return array + c.BaseSchema + "." + c.Composite
	case c.BaseSchema == "pg_catalog", slices.Contains(extensionTypes, c.BaseName):
		return c.BaseName
	}
	return c.BaseSchema + "." + c.BaseName
}

var extensionTypes = []string{"citext", "_citext", "hstore", "ltree", "_ltree"}

// lengthLimit returns a column's maximum number of characters, or of digits before the decimal point. 0 is unlimited.
func lengthLimit(c catalog.Column) int {
	modifier := max(int(c.BaseMod)-4, 0)
	switch typeName(c) {
	case "varchar", "bpchar", "_varchar", "_bpchar":
		return modifier
	case "char", "_char":
		return 1
	case "name", "_name":
		return 63
	case "numeric":
		return modifier>>16 - modifier&2047
	}
	return 0
}

// keysOf returns a table's unique indexes and exclusion constraints, ordered by name.
func keysOf(t *catalog.Table) []catalog.Index {
	keys := slices.DeleteFunc(slices.Clone(t.Indexes), func(x catalog.Index) bool { return !x.Unique && !x.Exclusion })
	slices.SortFunc(keys, func(a, b catalog.Index) int { return strings.Compare(a.Name, b.Name) })
	return keys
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
