package verify

import (
	"context"
	_ "embed"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/change"
)

//go:embed pieces.sql
var piecesSQL string

// piece is a range of rows: those whose value in a column is greater than after and at most upTo. An empty bound is
// none; without a column it is the whole table. Both sides order whole numbers alike, so the pieces of a table cover
// it, each in a snapshot of its own.
type piece struct {
	column      int // -1 is none
	after, upTo string
}

// condition returns the SQL for a column with this name, after the keyword; empty if there is no bound.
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
	where := " WHERE " + capture.Printing
	if p.column < 0 {
		return where
	}
	return where + p.condition(" AND ", pgx.Identifier{t.Relation.Columns[p.column].Name}.Sanitize())
}

// nextPiece returns the piece after those compared already. It is the whole table unless that is large and has an
// index on a whole-number column.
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
	name := pgx.Identifier{column}.Sanitize()
	sql := fmt.Sprintf("SELECT %s FROM ONLY %s%s ORDER BY 1 OFFSET %d LIMIT 1", name, j.table.SQLName(),
		p.onPrimary(&j.table), v.o.Piece)
	err := l.Rows(ctx, sql, func(r [][]byte) error {
		p.upTo = string(r[0])
		return nil
	})
	return p, err
}
