package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/quote"
)

// piece is the range of rows whose value in an integer column is greater than after and at most upTo. An empty bound is
// open, and without a column the piece is the whole table. Both sides order integers alike, so the pieces cover the
// table. Each piece is compared in a separate snapshot.
type piece struct {
	column      int // -1 = none
	after, upTo string
}

// condition returns the keyword and the piece's bounds on a column, or "" if there are none.
func (p piece) condition(keyword, column string) string {
	sql := ""
	if p.column >= 0 && p.after != "" {
		sql, keyword = keyword+column+" > "+p.after, " AND "
	}
	if p.column >= 0 && p.upTo != "" {
		sql += keyword + column + " <= " + p.upTo
	}
	return sql
}

// onPrimary returns the WHERE clause for the primary.
func (p piece) onPrimary(t *capture.Table) string {
	where := " WHERE " + capture.SetPrintingPath
	if p.column < 0 {
		return where
	}
	return where + p.condition(" AND ", quote.Ident(t.Relation.Columns[p.column].Name))
}

// nextPiece returns the next piece to compare: the whole table, unless it is large and has an indexed integer column.
func (v *Verifier) nextPiece(ctx context.Context, l *capture.TableSnapshot, j *job) (piece, error) {
	whole := piece{column: -1}
	if !j.alone {
		return whole, nil
	}
	column, err := pieceColumn(ctx, l, j.table.Relation.OID)
	if err != nil || column == "" {
		return whole, err
	}
	p := piece{after: j.comparedTo, column: slices.IndexFunc(j.table.Relation.Columns,
		func(c change.Column) bool { return c.Name == column })}
	if p.column < 0 {
		return whole, nil
	}
	name := quote.Ident(column)
	sql := fmt.Sprintf("SELECT %s FROM ONLY %s%s ORDER BY 1 OFFSET %d LIMIT 1", name, j.table.SQLName(),
		p.onPrimary(&j.table), v.o.Piece)
	bound, err := firstColumn(l)(ctx, sql)
	p.upTo = strings.Join(bound, "") // empty for the last piece
	return p, err
}

// pieceColumn returns a NOT NULL integer column that begins a B-tree index, or "". It prefers the primary key, then a
// unique index.
func pieceColumn(ctx context.Context, l *capture.TableSnapshot, oid uint32) (column string, err error) {
	tables, err := catalog.Relations(ctx, firstColumn(l), []uint32{oid})
	if len(tables) == 0 {
		return "", err
	}
	for _, x := range tables[0].Indexes {
		c := tables[0].Column(x.KeyColumns[0])
		if x.Method == "btree" && x.Valid && x.Predicate == "" && c.NotNull && c.Integer() {
			if x.Unique {
				return c.Name, nil
			}
			column = cmp.Or(column, c.Name)
		}
	}
	return column, nil
}

// firstColumn returns a function that runs a query in a snapshot and returns its first column.
func firstColumn(l *capture.TableSnapshot) catalog.Query {
	return func(ctx context.Context, sql string) (values []string, err error) {
		err = l.Rows(ctx, sql, func(r [][]byte) error {
			values = append(values, string(r[0]))
			return nil
		})
		return values, err
	}
}
