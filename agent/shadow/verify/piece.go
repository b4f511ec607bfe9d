package verify

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// cursor is the position up to which a table has been compared.
type cursor struct {
	Key   string // name and type of the column that divides the table; empty if there is none
	After string // a value of that column; empty at the beginning
}

// piece is the range of rows whose value in an integer or UUID column is greater than After and at most upTo. An empty
// bound is open, and without a column the piece is the whole table. Both sides order these types alike, so the pieces
// cover the table. Each piece is compared in a separate snapshot.
type piece struct {
	cursor
	column int // -1 = none
	upTo   string
}

// condition returns the keyword and the piece's bounds on a column, or "" if there are none.
func (p piece) condition(keyword, column string) string {
	sql := ""
	if p.column >= 0 && p.After != "" {
		sql, keyword = keyword+column+" > "+quote.Standard(p.After), " AND "
	}
	if p.column >= 0 && p.upTo != "" {
		sql += keyword + column + " <= " + quote.Standard(p.upTo)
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

// maxTimeouts is the number of times that a table's pieces shrink to a quarter. The rows of a range of random keys are
// scattered over the table, so each can cost a read from the disk.
const maxTimeouts = 3

// nextPiece returns the next piece to compare: the whole table, unless it is large and has a suitable indexed column.
func (v *Verifier) nextPiece(ctx context.Context, l *capture.TableSnapshot, j *job) (piece, error) {
	whole := piece{column: -1}
	if !j.alone || !j.plannable {
		return whole, nil
	}
	key, err := pieceColumn(ctx, l, j.table.Relation.OID)
	at := slices.IndexFunc(j.table.Relation.Columns, func(c change.Column) bool { return c.Name == key.Name })
	if err != nil || at < 0 {
		return whole, err
	}

	p := piece{cursor: cursor{Key: key.Name + " " + key.Type}, column: at}
	if p.Key == j.cursor.Key {
		p.After = j.cursor.After
	}
	sql := fmt.Sprintf("SELECT %s FROM ONLY %s%s ORDER BY 1 OFFSET %d LIMIT 1", quote.Ident(key.Name), j.table.SQLName(),
		p.onPrimary(&j.table), v.o.Piece>>(2*j.timeouts))
	bound, err := firstColumn(l)(ctx, sql)
	p.upTo = strings.Join(bound, "") // empty for the last piece
	return p, err
}

// pieceColumn returns a NOT NULL integer or UUID column that begins a B-tree index, or the zero value. It prefers a unique
// index, and then an integer.
func pieceColumn(ctx context.Context, l *capture.TableSnapshot, oid uint32) (best catalog.Column, err error) {
	tables, err := catalog.Relations(ctx, firstColumn(l), []uint32{oid})
	if len(tables) == 0 {
		return best, err
	}

	bestIsUnique := false
	for _, x := range tables[0].Indexes {
		c := tables[0].Column(x.KeyColumns[0])
		isComplete := x.Method == "btree" && x.Valid && x.Predicate == "" && c.NotNull
		if !isComplete || !c.Integer() && c.TypeOID != types.UUID {
			continue
		}
		prefersType := x.Unique == bestIsUnique && c.Integer() && !best.Integer()
		if best.Name == "" || x.Unique && !bestIsUnique || prefersType {
			best = c
			bestIsUnique = x.Unique
		}
	}
	return best, nil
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
