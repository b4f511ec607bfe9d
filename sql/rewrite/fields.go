package rewrite

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
)

// PostgreSQL takes a field that a value does not have for a function of it: t.to_json is to_json(t), and (n).abs is abs(n).

// dotted gives the table and the name of a reference, which are "" where it has none.
func dotted(n *pg.ColumnRef) (table, name string) {
	return last(n.Fields[:len(n.Fields)-1]), last(n.Fields)
}

// fieldsOfValues are the fields of expressions, and of functions in FROM, whose rows may be values of any type.
func fieldsOfValues(stmt *pg.Node) (names []string) {
	functions := map[string]bool{}
	visit(stmt, func(n proto.Message) bool {
		switch n := n.(type) {
		case *pg.A_Indirection:
			names = append(names, fieldNames(n)...)
		case *pg.RangeFunction:
			first := last(n.Functions[0].GetList().GetItems()[0].GetFuncCall().GetFuncname())
			functions[cmp.Or(n.Alias.GetAliasname(), first)] = true
		}
		return true
	})
	if len(functions) == 0 {
		return names
	}
	each(stmt, func(n *pg.ColumnRef) {
		// a function that has the syntax of its own, such as CAST, gives no name here
		if table, name := dotted(n); table != "" && name != "" && (functions[table] || functions[""]) {
			names = append(names, name)
		}
	})
	return names
}

// fieldNames are what follows an expression, but for subscripts and a star.
func fieldNames(n *pg.A_Indirection) (names []string) {
	for _, item := range n.Indirection {
		if name := item.GetString_().GetSval(); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// withFields adds fields to some functions, each once. One of schema foreshadow may have a column of its own name.
func withFields(all []FunctionName, fields []string) []FunctionName {
	has := map[FunctionName]bool{}
	for _, f := range all {
		has[f] = true
	}
	for _, name := range fields {
		if f := (FunctionName{Name: name}); !has[f] && !has[FunctionName{Schema: "foreshadow", Name: name}] {
			all, has[f] = append(all, f), true
		}
	}
	return all
}

// MayCall is Functions with the fields of tables and queries, of which only PostgreSQL knows whether they are columns.
func (q *Query) MayCall() []FunctionName {
	var fields []string
	each(q.stmt, func(n *pg.ColumnRef) {
		if table, name := dotted(n); table != "" && name != "" {
			fields = append(fields, name)
		}
	})
	return withFields(slices.Clone(q.funcs), fields)
}

// calledOn finds the tables whose rows are given to a function that is written as a column.
func calledOn(stmt *pg.Node, ours map[*pg.RangeVar]*Relation) map[*pg.RangeVar]bool {
	called := map[*pg.RangeVar]bool{}
	each(stmt, func(sel *pg.SelectStmt) {
		for _, item := range sel.FromClause {
			visit(item, func(n proto.Message) bool {
				if rv, _ := n.(*pg.RangeVar); ours[rv] != nil && namesOthers(sel, rv, ours[rv]) {
					called[rv] = true
				}
				_, inner := n.(*pg.SelectStmt)
				return !inner
			})
		}
	})
	return called
}

// namesOthers says that a SELECT has something after a table's name that is none of its columns.
func namesOthers(sel *pg.SelectStmt, rv *pg.RangeVar, rel *Relation) (found bool) {
	columns := map[string]bool{tableOID: true}
	for i, c := range rel.Columns {
		columns[columnName(rv, i, c)] = true
	}
	each(sel, func(n *pg.ColumnRef) {
		table, name := dotted(n)
		found = found || table == visibleName(rv) && name != "" && !columns[name]
	})
	return found
}
