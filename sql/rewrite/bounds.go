package rewrite

import (
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/history"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/types"
)

// Some relations of schema foreshadow aggregate the change log by minute. DuckDB cannot push a time condition through
// that, and would aggregate years to show five minutes. The time bounds in WHERE are therefore passed to their
// definitions. Likewise, the views of rehearsals would read all stored reports to show one.

// boundColumns names the column of each such relation whose bounds are recorded.
var boundColumns = map[string]string{"change_log": "commit_time", "change_profile": "bucket",
	"recent_transactions": "commit_time", "rehearsals": "rehearsal", "rehearsal_findings": "rehearsal",
	"rehearsal_queries": "rehearsal", "rehearsal_statements": "rehearsal", "rehearsal_steps": "rehearsal",
	"rehearsal_timeline": "rehearsal"}

// bounds describes the rows that a statement needs from a relation.
type bounds struct {
	columns []string // DuckDB's name of the bound column, for each reference
	within  history.Within
	key     *int64
}

// Key returns the value that all needed rows have in an integer column of boundColumns, if the statement gives one.
func (u *Use) Key() (key int64, ok bool) {
	if u.bounds == nil || len(u.bounds.columns) != 1 || u.bounds.key == nil {
		return 0, false
	}
	return *u.bounds.key, true
}

// Within returns time bounds that include all rows that the statement needs.
func (u *Use) Within() history.Within {
	if u.bounds == nil || len(u.bounds.columns) != 1 { // all references share one definition
		return history.Within{}
	}
	return u.bounds.within
}

// named records a reference to the relation in FROM.
func (u *Use) named(item *table) {
	name := boundColumns[u.Relation.Name]
	if i := slices.IndexFunc(u.Relation.Columns, func(c Column) bool { return c.Name == name }); i >= 0 &&
		u.Relation.Schema == "foreshadow" {
		u.bounds.columns = append(u.bounds.columns, item.cols[i].sql)
	}
}

// bound records top-level WHERE comparisons of a bound column with a constant. They also reject NULL-extended rows, so
// they are valid for any join type.
func (f *sources) bound(s *scope, where *pg.Node) {
	for _, n := range conjuncts(where) {
		switch x := n.GetAExpr(); x.GetKind() {
		case pg.A_Expr_Kind_AEXPR_OP:
			op := pgquery.Last(x.Name)
			less, greater := op == "<" || op == "<=" || op == "=", op == ">" || op == ">=" || op == "="
			f.compared(s, x.Lexpr, x.Rexpr, greater, less)
			f.compared(s, x.Rexpr, x.Lexpr, less, greater)
		case pg.A_Expr_Kind_AEXPR_BETWEEN:
			limits := x.Rexpr.GetList().GetItems()
			f.compared(s, x.Lexpr, limits[0], true, false)
			f.compared(s, x.Lexpr, limits[1], false, true)
		}
	}
}

// compared records a constant as a lower (least) or upper (most) bound, if column is a bound column of this SELECT.
func (f *sources) compared(s *scope, column, constant *pg.Node, least, most bool) {
	if column.GetColumnRef() == nil || constant.GetAConst() == nil && !folds(constant) || !least && !most {
		return
	}
	v, ok := s.find(pgquery.Strings(column.GetColumnRef().Fields))
	i := slices.IndexFunc(f.uses, func(u Use) bool { return u.bounds != nil && slices.Contains(u.bounds.columns, v.sql) })
	if !ok || i < 0 {
		return
	}
	_, at := f.exprs.convert.comparands("=", v, f.exprs.value(s, constant))
	if key, err := strconv.ParseInt(strings.Trim(at.literal(), "'"), 10, 64); err == nil && least && most {
		f.uses[i].bounds.key = &key
	}
	if at.oid != types.TimestampTZ {
		return
	}
	if least {
		f.uses[i].bounds.within.Since = at.sql
	}
	if most {
		f.uses[i].bounds.within.Until = at.sql
	}
}
