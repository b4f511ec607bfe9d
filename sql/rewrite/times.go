package rewrite

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

// Some relations of schema foreshadow count the change log by minute. DuckDB does not carry a condition on the time through
// that, and would count years to show five minutes. So their definitions are told what WHERE says of the time.

// timeColumns names the column with the time of each such relation.
var timeColumns = map[string]string{"change_log": "commit_time", "change_profile": "bucket"}

// times is what is known of the times of the rows that a statement reads of a relation.
type times struct {
	columns []string // its time column wherever the statement names the relation, as DuckDB's text refers to it
	within  history.Within
}

// Within bounds the times of the rows that count for the statement. It may leave out more of them.
func (u *Use) Within() history.Within {
	if u.times == nil || len(u.times.columns) != 1 { // all places share one definition
		return history.Within{}
	}
	return u.times.within
}

// named notes that a relation has become an item of FROM.
func (u *Use) named(item *table) {
	name := timeColumns[u.Relation.Name]
	if i := slices.IndexFunc(u.Relation.Columns, func(c Column) bool { return c.Name == name }); i >= 0 &&
		u.Relation.Schema == "foreshadow" {
		u.times.columns = append(u.times.columns, item.cols[i].sql)
	}
}

// bound notes the comparisons of such a column with a constant that all rows of a SELECT must pass. They also leave out the
// rows that an outer join has filled with NULL, so it does not matter how the relation is joined.
func (f *sources) bound(s *scope, where *pg.Node) {
	for _, n := range conjuncts(where) {
		switch x := n.GetAExpr(); x.GetKind() {
		case pg.A_Expr_Kind_AEXPR_OP:
			op := last(x.Name)
			less, greater := op == "<" || op == "<=" || op == "=", op == ">" || op == ">=" || op == "="
			f.compared(s, x.Lexpr, x.Rexpr, greater, less)
			f.compared(s, x.Rexpr, x.Lexpr, less, greater)
		case pg.A_Expr_Kind_AEXPR_BETWEEN:
			bounds := x.Rexpr.GetList().GetItems()
			f.compared(s, x.Lexpr, bounds[0], true, false)
			f.compared(s, x.Lexpr, bounds[1], false, true)
		}
	}
}

// compared notes that a column is at least a constant, or at most, if it is the time column of an item of this SELECT.
func (f *sources) compared(s *scope, column, constant *pg.Node, least, most bool) {
	if column.GetColumnRef() == nil || constant.GetAConst() == nil && !folds(constant) || !least && !most {
		return
	}
	v, ok := s.find(words(column.GetColumnRef().Fields))
	i := slices.IndexFunc(f.uses, func(u Use) bool { return u.times != nil && slices.Contains(u.times.columns, v.sql) })
	if !ok || i < 0 {
		return
	}
	_, at := f.exprs.convert.comparands("=", v, f.exprs.value(s, constant))
	if at.oid != types.TimestampTZ {
		return
	}
	if least {
		f.uses[i].times.within.Since = at.sql
	}
	if most {
		f.uses[i].times.within.Until = at.sql
	}
}
