// Package catalog reads the definitions of tables from PostgreSQL's system catalogs: columns, indexes, foreign keys, checks
// and sequences. Packages that need the structure of a database call it instead of querying pg_attribute themselves. It
// reads no rows of a table and changes nothing, but PostgreSQL briefly locks a table to print its expressions.
package catalog

import (
	"context"
	"embed"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// Table is a relation with columns. Expressions and type names are written for the session's search_path.
type Table struct {
	OID          uint32
	Schema, Name string
	Kind         string   // pg_class.relkind
	Root         uint32   // the topmost partitioned table, or the table itself
	Parents      []string // of a partition or an inheriting table, as schema.table
	Bound        string   // partition bound, as PostgreSQL prints it
	PartitionKey string
	RowSecurity  bool
	Options      []string // storage parameters, as name=value
	Columns      []Column
	Indexes      []Index // the primary key first, then by name
	ForeignKeys  []ForeignKey
	Checks       []Check

	Configuration bool // a configuration table of an extension
}

// Column is a column. The Base fields describe its type after all domains have been resolved.
type Column struct {
	Name       string
	Number     int16
	TypeOID    uint32
	Type       string // with its modifier, as it is written in a cast
	Category   string // pg_type.typcategory
	BaseOID    uint32
	BaseSchema string
	BaseName   string
	BaseMod    int32
	Enum       bool     // the base type is an enum or an array of an enum
	Composite  string   // the name of the base type or its element type, if that is a composite type
	Domains    []string // as schema.name
	NotNull    bool     // by the column or by a domain
	Generated  bool
	InPolicy   bool   // a row security policy uses the column
	InView     bool   // a view or rule uses the column
	Expression string // the default, or the expression of a generated column
}

// Index is an index, also that of a primary key, a unique constraint or an exclusion constraint.
type Index struct {
	Name, Method               string
	Constraint                 string // the constraint that owns the index, if any
	Unique, Primary, Exclusion bool
	Deferrable                 bool
	NullsEqual, Valid          bool
	Predicate                  string
	Terms                      []string // the key columns and expressions as SQL
	KeyColumns                 []string // for each term the column's name, or "" for an expression
	Columns                    []string // all columns that the terms use, by name
	Operators                  []string // of an exclusion constraint, one for each term
	Options                    []string // storage parameters, as name=value
	Dependent                  bool     // it uses a function, type or operator class that is not built in
}

// ForeignKey is a foreign key. The copies that PostgreSQL creates for partitions are omitted.
type ForeignKey struct {
	Name                   string
	Parent                 uint32
	ParentName             string // as schema.table
	Columns, ParentColumns []string
	MatchFull              bool
	Period                 bool // the parents must cover the range in the last column
}

// Check is a check constraint of the table, or of the domain of the column DomainColumn. The expression of a domain's
// constraint calls the column VALUE.
type Check struct {
	Name, DomainColumn, Expression string
	Valid                          bool
}

// Query runs a statement that returns one text column.
type Query func(ctx context.Context, sql string) ([]string, error)

// On returns a Query that runs on a connection.
func On(conn *pgx.Conn) Query {
	return func(ctx context.Context, sql string) ([]string, error) {
		return Values[string](ctx, conn, sql)
	}
}

// Tables returns the ordinary tables, partitioned tables and partitions outside the system schemas, ordered by name.
func Tables(ctx context.Context, query Query) ([]Table, error) {
	return read(ctx, query, "c.relkind IN ('r', 'p') AND "+userSchemas)
}

// TablesAndTypes is like Tables, but also returns the composite types, whose Kind is "c".
func TablesAndTypes(ctx context.Context, query Query) ([]Table, error) {
	return read(ctx, query, "c.relkind IN ('r', 'p', 'c') AND "+userSchemas)
}

const userSchemas = `n.nspname <> 'information_schema' AND n.nspname NOT LIKE 'pg\_%'`

// Relations returns the given relations, which may be of any kind, ordered by name. Unknown OIDs are ignored.
func Relations(ctx context.Context, query Query, oids []uint32) ([]Table, error) {
	numbers := make([]string, len(oids))
	for i, oid := range oids {
		numbers[i] = strconv.FormatUint(uint64(oid), 10)
	}
	return read(ctx, query, "c.oid = ANY ('{"+strings.Join(numbers, ",")+"}'::pg_catalog.oid[])")
}

func read(ctx context.Context, query Query, condition string) ([]Table, error) {
	return Decode[Table](ctx, query, fmt.Sprintf(sqlFile("tables"), condition))
}

// Decode runs a catalog query that returns one JSON value in each row.
func Decode[T any](ctx context.Context, query Query, sql string) ([]T, error) {
	rows, err := query(ctx, sql)
	if err != nil {
		return nil, fmt.Errorf("read catalog: %w", err)
	}
	out := make([]T, len(rows))
	for i, row := range rows {
		if err := json.Unmarshal([]byte(row), &out[i]); err != nil {
			return nil, fmt.Errorf("decode catalog: %w", err)
		}
	}
	return out, nil
}

// Column returns the column with the given name, or the zero value if there is none or t is nil.
func (t *Table) Column(name string) Column {
	if t != nil {
		if i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name }); i >= 0 {
			return t.Columns[i]
		}
	}
	return Column{}
}

// Integer reports whether the column's declared type is smallint, integer or bigint.
func (c Column) Integer() bool { return isInteger(c.TypeOID) }

func isInteger(oid uint32) bool {
	return oid == pgtype.Int2OID || oid == pgtype.Int4OID || oid == pgtype.Int8OID
}

// Label returns the table's name as schema.table, without quotes.
func (t *Table) Label() string { return t.Schema + "." + t.Name }

// Indexed reports whether an index without a predicate begins with the given columns.
func (t *Table) Indexed(columns []string) bool {
	return slices.ContainsFunc(t.Indexes, func(x Index) bool {
		return x.Predicate == "" && len(x.KeyColumns) >= len(columns) && slices.Equal(x.KeyColumns[:len(columns)], columns)
	})
}

//go:embed sql
var sqlFiles embed.FS

var sqlFile = SQLFileReader(sqlFiles)

// SQLFileReader returns a function that reads sql/NAME.sql. TestSQLFilesMatchTheirUses checks the names.
func SQLFileReader(files embed.FS) func(name string) string {
	return func(name string) string {
		text, _ := files.ReadFile("sql/" + name + ".sql")
		return string(text)
	}
}
