package rewrite

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
)

// PostgreSQL treats an unknown field as a function call: t.to_json is to_json(t), and (n).abs is abs(n).

// dotted returns the table and column name of a reference; either may be "".
func dotted(n *pg.ColumnRef) (table, name string) {
	return pgquery.Last(n.Fields[:len(n.Fields)-1]), pgquery.Last(n.Fields)
}

// fieldsOfValues returns the field names selected from expressions and from functions in FROM, whose rows can have any
// type.
func fieldsOfValues(stmt *pg.Node) (names []string) {
	functions := map[string]bool{}
	pgquery.Walk(stmt, func(n proto.Message) bool {
		switch n := n.(type) {
		case *pg.A_Indirection:
			names = append(names, fieldNames(n)...)
		case *pg.RangeFunction:
			first := pgquery.Last(n.Functions[0].GetList().GetItems()[0].GetFuncCall().GetFuncname())
			functions[cmp.Or(n.Alias.GetAliasname(), first)] = true
		}
		return true
	})
	if len(functions) == 0 {
		return names
	}
	pgquery.Each(stmt, func(n *pg.ColumnRef) {
		// A function with special syntax, such as CAST, has no name here.
		if table, name := dotted(n); table != "" && name != "" && (functions[table] || functions[""]) {
			names = append(names, name)
		}
	})
	return names
}

// fieldNames returns the field names of an indirection, without subscripts and *.
func fieldNames(n *pg.A_Indirection) []string {
	return slices.DeleteFunc(pgquery.Strings(n.Indirection), func(name string) bool { return name == "" })
}

// withFields appends distinct field names to a function list. It skips a foreshadow function's column of the same name.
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

// MayCall returns Functions plus all qualified column names, which PostgreSQL might resolve to functions.
func (q *Query) MayCall() []FunctionName {
	var fields []string
	pgquery.Each(q.stmt, func(n *pg.ColumnRef) {
		if table, name := dotted(n); table != "" && name != "" {
			fields = append(fields, name)
		}
	})
	return withFields(slices.Clone(q.funcs), fields)
}

// calledOn finds the tables whose rows are passed to a function in column notation.
func calledOn(stmt *pg.Node, ours map[*pg.RangeVar]*Relation) map[*pg.RangeVar]bool {
	called := map[*pg.RangeVar]bool{}
	fromTables(stmt, func(sel *pg.SelectStmt, rv *pg.RangeVar) {
		if ours[rv] != nil && namesOthers(sel, rv, ours[rv]) {
			called[rv] = true
		}
	})
	return called
}

// namesOthers reports whether a SELECT qualifies a name with the table that is not one of its columns.
func namesOthers(sel *pg.SelectStmt, rv *pg.RangeVar, rel *Relation) bool {
	columns := map[string]bool{tableOID: true}
	for i, c := range rel.Columns {
		columns[columnName(rv, i, c)] = true
	}
	return anywhere(sel, func(n *pg.ColumnRef) bool {
		table, name := dotted(n)
		return table == visibleName(rv) && name != "" && !columns[name]
	})
}
