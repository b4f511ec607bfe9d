package verify

import (
	"context"
	_ "embed"
	"fmt"
	"slices"

	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/quote"
)

//go:embed pieces.sql
var piecesSQL string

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
	column := ""
	if err := l.Rows(ctx, fmt.Sprintf(piecesSQL, j.table.Relation.OID), func(r [][]byte) error {
		column = string(r[0])
		return nil
	}); err != nil || column == "" {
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
	err := l.Rows(ctx, sql, func(r [][]byte) error {
		p.upTo = string(r[0])
		return nil
	})
	return p, err
}
