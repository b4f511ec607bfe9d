package rewrite

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"foreshadow/sql/pgquery"
)

// What reads PostgreSQL's syntax trees, whatever the statement.

// visit calls f for a node and, while it answers true, for all nodes below, in the order of their fields.
func visit(n proto.Message, f func(proto.Message) bool) {
	if !f(n) {
		return
	}
	m := reflect.ValueOf(n).Elem() // protobuf's own reflection takes five times as long
	if !m.IsValid() {
		return
	}
	for _, i := range branches(m.Type()) {
		switch field := m.Field(i); {
		case field.IsNil():
		case field.Kind() == reflect.Slice:
			for j := range field.Len() {
				visit(field.Index(j).Interface().(proto.Message), f)
			}
		case field.Kind() == reflect.Interface:
			visit(oneOf(field), f)
		default:
			visit(field.Interface().(proto.Message), f)
		}
	}
}

var branchesOf sync.Map

// branches are the fields of a kind of node that hold nodes: one, a list, or one of several kinds.
func branches(t reflect.Type) []int {
	if known, ok := branchesOf.Load(t); ok {
		return known.([]int)
	}
	var found []int
	for i := range t.NumField() {
		field := t.Field(i)
		holds := field.Type
		if holds.Kind() == reflect.Slice {
			holds = holds.Elem()
		}
		if field.IsExported() && (holds.Kind() == reflect.Pointer || holds.Kind() == reflect.Interface) {
			found = append(found, i)
		}
	}
	branchesOf.Store(t, found)
	return found
}

// oneOf is the node in a field that holds one of several kinds.
func oneOf(field reflect.Value) proto.Message {
	return field.Elem().Elem().Field(0).Interface().(proto.Message)
}

// each calls f for every node of a kind.
func each[N proto.Message](in proto.Message, f func(N)) {
	visit(in, func(n proto.Message) bool {
		if found, ok := n.(N); ok {
			f(found)
		}
		return true
	})
}

// content is what a node holds, or nil.
func content(n *pg.Node) proto.Message {
	if n.GetNode() == nil {
		return nil
	}
	return oneOf(reflect.ValueOf(&n.Node).Elem())
}

// location is where a node stands, or 0.
func location(n *pg.Node) int32 {
	if c, ok := content(n).(interface{ GetLocation() int32 }); ok {
		return c.GetLocation()
	}
	return 0
}

// relocate gives another position to all nodes that have one.
func relocate(in proto.Message, to func(int32) int32) {
	visit(in, func(n proto.Message) bool {
		m := n.ProtoReflect()
		if fd := m.Descriptor().Fields().ByName("location"); fd != nil && fd.Kind() == protoreflect.Int32Kind {
			m.Set(fd, protoreflect.ValueOfInt32(to(int32(m.Get(fd).Int()))))
		}
		return true
	})
}

// words are the strings of a list.
func words(list []*pg.Node) []string {
	out := make([]string, len(list))
	for i, n := range list {
		out[i] = n.GetString_().GetSval()
	}
	return out
}

// last is the string at a list's end, such as a name behind its schema; "" for * and an empty list.
func last(list []*pg.Node) string {
	if len(list) == 0 {
		return ""
	}
	return list[len(list)-1].GetString_().GetSval()
}

// isStar says that an expression is * or a table's.
func isStar(n *pg.Node) bool { return n.GetColumnRef() != nil && last(n.GetColumnRef().Fields) == "" }

// qualified splits a name; pg_catalog counts as no schema.
func qualified(names []*pg.Node) (schema, name string) {
	if len(names) > 1 {
		schema = last(names[:len(names)-1])
	}
	if schema == "pg_catalog" {
		schema = ""
	}
	return schema, last(names)
}

// visibleName is what a statement calls a table.
func visibleName(rv *pg.RangeVar) string {
	if rv.Alias != nil {
		return rv.Alias.Aliasname
	}
	return rv.Relname
}

// tables finds the names of tables, which are not those of visible CTEs; a statement adds its own: each CTE sees those
// before it, or all of them when recursive.
func tables(in proto.Message, ctes []string, f func(*pg.RangeVar)) {
	visit(in, func(c proto.Message) bool {
		switch n := c.(type) {
		case *pg.RangeVar:
			if n.Schemaname != "" || !slices.Contains(ctes, n.Relname) {
				f(n)
			}
			return false
		case *pg.LockingClause: // it names what stands in FROM
			return false
		case *pg.WithClause: // read with the statement that has it
			return false
		case interface{ GetWithClause() *pg.WithClause }:
			with := n.GetWithClause()
			if with == nil || c == in {
				return true
			}
			all := slices.Clone(ctes)
			for _, e := range with.Ctes {
				all = append(all, e.GetCommonTableExpr().Ctename)
			}
			for i, e := range with.Ctes {
				visible := all
				if !with.Recursive {
					visible = all[:len(ctes)+i]
				}
				tables(e.GetCommonTableExpr().Ctequery, visible, f)
			}
			tables(c, all, f)
			return false
		}
		return true
	})
}

// put has a query, or a function, stand where a table or a function of FROM does, under its alias.
func put(n, body *pg.Node) {
	alias := n.GetRangeFunction().GetAlias()
	if rv := n.GetRangeVar(); rv != nil {
		if alias = rv.Alias; alias == nil {
			alias = &pg.Alias{Aliasname: rv.Relname}
		}
	}
	if f := body.GetRangeFunction(); f != nil {
		f.Alias, n.Node = alias, body.Node
		return
	}
	n.Node = &pg.Node_RangeSubselect{RangeSubselect: &pg.RangeSubselect{Subquery: body, Alias: alias,
		Lateral: n.GetRangeFunction().GetLateral()}}
}

// column refers to a column, or to a table's.
func column(name ...string) *pg.Node {
	ref := &pg.ColumnRef{}
	for _, n := range name {
		ref.Fields = append(ref.Fields, pg.MakeStrNode(n))
	}
	return &pg.Node{Node: &pg.Node_ColumnRef{ColumnRef: ref}}
}

// selecting is a SELECT of expressions.
func selecting(values []*pg.Node, from ...*pg.Node) *pg.Node {
	sel := &pg.SelectStmt{FromClause: from, LimitOption: pg.LimitOption_LIMIT_OPTION_DEFAULT,
		Op: pg.SetOperation_SETOP_NONE}
	for _, v := range values {
		sel.TargetList = append(sel.TargetList, &pg.Node{Node: &pg.Node_ResTarget{ResTarget: &pg.ResTarget{Val: v}}})
	}
	return &pg.Node{Node: &pg.Node_SelectStmt{SelectStmt: sel}}
}

// parse reads one statement; nil if the text is anything else.
func parse(sql string) *pg.Node {
	tree, err := pgquery.Parse(sql)
	if err != nil || len(tree.Stmts) != 1 {
		return nil
	}
	return tree.Stmts[0].Stmt
}

// parserVersion is what pg_query stamps on its trees and wants to see again.
var parserVersion = func() int32 {
	tree, err := pgquery.Parse("")
	if err != nil {
		return 0
	}
	return tree.Version
}()

// tree is a statement as pg_query gives and takes it.
func tree(stmt *pg.Node) *pg.ParseResult {
	return &pg.ParseResult{Version: parserVersion, Stmts: []*pg.RawStmt{{Stmt: stmt}}}
}

func set(words string) map[string]bool {
	out := map[string]bool{}
	for _, w := range strings.Fields(words) {
		out[w] = true
	}
	return out
}
