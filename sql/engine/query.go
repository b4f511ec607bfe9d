package engine

import (
	"context"
	"embed"
	"encoding/json"
	"slices"

	"foreshadow/sql/history"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

//go:embed *.sql
var sqlFiles embed.FS

var (
	fallbackSQL     = embedded("fallback.sql")
	functionsSQL    = embedded("functions.sql")
	generatedSQL    = embedded("generated.sql")
	grantedSQL      = embedded("granted.sql")
	historicalSQL   = embedded("historical.sql")
	inlinableSQL    = embedded("inlinable.sql")
	misreadSQL      = embedded("misread.sql")
	replacedSQL     = embedded("replaced.sql")
	resolveSQL      = embedded("resolve.sql")
	retypedSQL      = embedded("retyped.sql")
	rightsSQL       = embedded("rights.sql")
	surroundingsSQL = embedded("surroundings.sql")
	temporarySQL    = embedded("temporary.sql")
	typesSQL        = embedded("types.sql")
	versionsSQL     = embedded("versions.sql")
	zonesSQL        = embedded("zones.sql")
	zonesDuckSQL    = embedded("zones_duckdb.sql")
)

func embedded(name string) string {
	sql, err := sqlFiles.ReadFile(name)
	if err != nil {
		panic(err)
	}
	return string(sql)
}

// value returns the first column of a query's first row, or nil if it is NULL or there is no row.
func (b *backend) value(ctx context.Context, sql string, args ...string) (*string, error) {
	rows, err := b.Query(ctx, sql, args...)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	return rows[0][0], nil
}

// queryShadow returns all rows of a query whose columns are text.
func queryShadow(ctx context.Context, shadow Shadow, q history.Query) ([][]*string, error) {
	rows, err := shadow.Query(ctx, q)
	if err != nil {
		return nil, err
	}
	return readAll(ctx, rows)
}

// readAll reads and closes a result whose columns are text or encoded. NULL becomes nil.
func readAll(ctx context.Context, rows result.Rows) (all [][]*string, _ error) {
	defer rows.Close()
	for b, err := range result.Batches(ctx, rows) {
		if err != nil {
			return nil, err
		}
		for i := range b.Len {
			row := make([]*string, len(b.Columns))
			for k, c := range b.Columns {
				if !c.Null(i) {
					row[k] = new(string(c.Bytes[i]))
				}
			}
			all = append(all, row)
		}
	}
	return all, nil
}

// firstColumn is readAll for a result with one column.
func firstColumn(ctx context.Context, rows result.Rows) ([]*string, error) {
	all, err := readAll(ctx, rows)
	return slices.Concat(all...), err
}

// decode parses the columns of a row that hold numbers or JSON, by position. It skips NULL.
func decode(row []*string, targets map[int]any) error {
	for at, target := range targets {
		if row[at] != nil && json.Unmarshal([]byte(*row[at]), target) != nil {
			return sqlerr.New(sqlerr.Internal, "the private PostgreSQL server returned an unexpected value in column %d",
				at+1)
		}
	}
	return nil
}

func text(p *string) string {
	if p == nil {
		return ""
	}
	return *p
}

// isTrue parses either of PostgreSQL's spellings of a boolean.
func isTrue(p *string) bool { return text(p) == "true" || text(p) == "t" }

// nameSet returns the values of the first column.
func nameSet(rows [][]*string) map[string]bool {
	names := map[string]bool{}
	for _, r := range rows {
		names[text(r[0])] = true
	}
	return names
}

// collect returns one property of each item.
func collect[T, V any](items []T, property func(T) V) []V {
	out := make([]V, len(items))
	for i, item := range items {
		out[i] = property(item)
	}
	return out
}
