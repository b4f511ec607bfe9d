package rewrite

import (
	"fmt"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// maxSetOperations limits the input of DuckDB's planner, which cannot be interrupted.
const maxSetOperations = 200

// setOperation casts both branches to PostgreSQL's common types.
func (t *translator) setOperation(s *scope, n *pg.SelectStmt) *table {
	t.setops++
	refuseIf(t.setops > maxSetOperations, 0, tooComplex)
	left, right := t.query(n.Larg, s), t.query(n.Rarg, s)
	unsupportedIf(len(left.cols) != len(right.cols), 0, "this set operation")
	cols := make([]col, len(left.cols))
	for i, l := range left.cols {
		v, _ := t.convert.unify(l.value, right.cols[i].value, 0)
		cols[i] = col{l.name, v}
		if !n.All || n.Op != pg.SetOperation_SETOP_UNION {
			t.convert.checkGroupable(v)
		}
	}
	return t.finish(t.branch(left, cols)+setOperator(n)+t.branch(right, cols), mixed(cols))
}

func setOperator(n *pg.SelectStmt) string {
	word := " " + strings.TrimPrefix(n.Op.String(), "SETOP_") + " "
	if n.All {
		return word + "ALL "
	}
	return word
}

// branch prints one side of a set operation with the columns cast to the common types.
func (t *translator) branch(rel *table, cols []col) string {
	items := numbered(len(cols), func(i int) string { return t.convert.castLike(rel.cols[i].value, cols[i].value) })
	return "(SELECT " + items + " FROM (" + rel.sql + ") AS " + rel.alias + ")"
}

// lists translates VALUES (...), (...).
func (t *translator) lists(s *scope, n *pg.SelectStmt) *table {
	rows := make([][]value, len(n.ValuesLists))
	for r, l := range n.ValuesLists {
		if rows[r] = t.exprs.list(s, l.GetList().Items); len(rows[r]) != len(rows[0]) {
			refuse(0, "VALUES lists must all be the same length")
		}
	}

	cols, names := make([]col, len(rows[0])), make([]string, len(rows[0]))
	for c := range cols {
		column := make([]value, len(rows))
		for r := range rows {
			column[r] = rows[r][c]
		}
		cols[c], names[c] = col{fmt.Sprintf("column%d", c+1), t.convert.common(column)}, fmt.Sprintf("c%d", c+1)
	}

	lines := make([]string, len(rows))
	for r, row := range rows {
		for c, v := range row {
			if cols[c].untyped() {
				v = v.orText()
			}
			row[c].sql = t.convert.castLike(v, cols[c].value)
		}
		lines[r] = call("", texts(row)...)
	}
	return t.finish("SELECT * FROM (VALUES "+strings.Join(lines, ", ")+") AS v("+strings.Join(names, ", ")+")", cols)
}
