package catalog

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/forecast"
	"foreshadow/sql/history"
)

// The queries of this file each read one aspect of a database. They cost far less than Tables, so they can run on the
// primary repeatedly.

// Querier is a connection or a transaction.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// Rows runs a query and returns one struct for each row. Columns are assigned to exported fields by position.
func Rows[T any](ctx context.Context, q Querier, sql string, args ...any) ([]T, error) {
	rows, _ := q.Query(ctx, sql, args...) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowToStructByPos[T])
}

// Values runs a query that returns one column.
func Values[T any](ctx context.Context, q Querier, sql string, args ...any) ([]T, error) {
	rows, _ := q.Query(ctx, sql, args...) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowTo[T])
}

// Map runs a query that returns a key and a value.
func Map[K comparable, V any](ctx context.Context, q Querier, sql string, args ...any) (map[K]V, error) {
	rows, _ := q.Query(ctx, sql, args...) // ForEachRow returns the error
	all := map[K]V{}
	var key K
	var value V
	_, err := pgx.ForEachRow(rows, []any{&key, &value}, func() error { all[key] = value; return nil })
	return all, err
}

// Attribute is a column of a table or an index.
type Attribute struct {
	Relation           uint32
	Name               string
	Number             int
	TypeOID, Collation uint32
}

// Attributes returns the columns of the given relations.
func Attributes(ctx context.Context, q Querier, relations []uint32) ([]Attribute, error) {
	return Rows[Attribute](ctx, q, sqlFile("attributes"), relations)
}

// IntegerKey is an integer column that a sequence fills or that is unique. If Column is empty, it is a sequence
// that fills no column, and Table is the sequence's name.
type IntegerKey struct {
	Schema, Table, Column string
	Limit, First          *float64
	Unique                bool   // a unique index finds its extremes
	Sequence              uint32 // 0 if there is none
	Increment             int64  // negative for a descending sequence
}

// IntegerKeys returns at most limit keys, ordered by name. Unique columns that have no sequence and are not primary
// keys are included only if secondary is set, and only if they are narrower than bigint.
func IntegerKeys(ctx context.Context, q Querier, limit int, secondary bool,
	excluded ...history.Exclusion) ([]IntegerKey, error) {
	return Rows[IntegerKey](ctx, q, ExpandWithheld(sqlFile("integer_keys"), possibleAgentPublications), limit, secondary,
		exclusionKeys(excluded))
}

// ColumnCheck is a check constraint on a single column. Table is written as schema.table.
type ColumnCheck struct{ Table, Column, Expression string }

// ColumnChecks returns at most limit enforced constraints. major is the server's major version.
func ColumnChecks(ctx context.Context, q Querier, major, limit int) ([]ColumnCheck, error) {
	enforced := "true"
	if major >= 18 {
		enforced = "k.conenforced"
	}
	return Rows[ColumnCheck](ctx, q, strings.Replace(sqlFile("column_checks"), "{enforced}", enforced, 1), limit)
}

// Heap describes how a table stores its rows, as of the last VACUUM or ANALYZE. The slices have an entry per column.
type Heap struct {
	Table                    string // as schema.table
	BlockSize, Pages, Tuples float64
	Attributes               int // includes dropped columns
	FillFactor               float64
	Lengths, Alignments      []int
	Nulls, Widths            []float64
}

// Heaps returns the largest tables of at least minBytes, at most limit of them.
func Heaps(ctx context.Context, q Querier, limit, minBytes int) ([]Heap, error) {
	return Rows[Heap](ctx, q, sqlFile("heaps"), limit, minBytes)
}

// PartitionRanges returns the partitions of tables that are partitioned by one integer or time column, by parent.
func PartitionRanges(ctx context.Context, q Querier) ([]forecast.PartitionRange, error) {
	return Rows[forecast.PartitionRange](ctx, q, sqlFile("partitions"))
}

// References returns the pairs of tables that a foreign key connects, or a column name such as order_id.
func References(ctx context.Context, q Querier) ([]forecast.Reference, error) {
	return Rows[forecast.Reference](ctx, q, sqlFile("references"))
}

// Dependency is an extension, a locale or a user-defined collation, with its version on the server's host.
type Dependency struct{ Kind, Name, Version string }

// Dependencies returns what a database needs from its host.
func Dependencies(ctx context.Context, q Querier) ([]Dependency, error) {
	return Rows[Dependency](ctx, q, sqlFile("dependencies"))
}

// Statistics decodes the planner statistics of each table from JSON; see statistics.sql. It locks no user table. major
// is the server's major version.
func Statistics[T any](ctx context.Context, q Querier, major int, excluded ...history.Exclusion) ([]T, error) {
	sql := ExpandWithheld(sqlFile("statistics"), possibleAgentPublications)
	if major < 17 { // pg_stats lacks these columns
		sql = strings.NewReplacer("s.range_length_histogram", "NULL", "s.range_empty_frac", "NULL",
			"s.range_bounds_histogram", "NULL").Replace(sql)
	}
	return Values[T](ctx, q, sql, exclusionKeys(excluded))
}
