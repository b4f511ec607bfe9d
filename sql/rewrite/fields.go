package rewrite

import (
	"cmp"
	"maps"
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

// withField adds a field to some functions. One of schema foreshadow may have a column of its own name.
func withField(all []FunctionName, name string) []FunctionName {
	if slices.Contains(all, FunctionName{Schema: "foreshadow", Name: name}) {
		return all
	}
	return append(all, FunctionName{Name: name})
}

// MayCall is Functions with the fields of tables and queries that are no relation's columns.
func (q *Query) MayCall(in *Input) []FunctionName {
	known := map[string]bool{"": true}
	for _, rel := range slices.AppendSeq(slices.Collect(maps.Values(in.Relations)), maps.Values(in.Historical)) {
		for _, c := range rel.Columns {
			known[c.Name] = true
		}
	}
	all := slices.Clone(q.funcs)
	each(q.stmt, func(n *pg.ColumnRef) {
		if table, name := dotted(n); table != "" && !known[name] {
			all, known[name] = withField(all, name), true
		}
	})
	return all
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
	columns := map[string]bool{}
	for i, c := range rel.Columns {
		columns[columnName(rv, i, c)] = true
	}
	each(sel, func(n *pg.ColumnRef) {
		table, name := dotted(n)
		found = found || table == visibleName(rv) && name != "" && !columns[name]
	})
	return found
}
