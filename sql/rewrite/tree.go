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

// This file has general helpers for PostgreSQL syntax trees.

// visit walks a tree in field order. It skips the children of a node for which f returns false.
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

// branches returns the indexes of a node type's fields that hold child nodes.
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

// oneOf returns the node in a protobuf oneof field.
func oneOf(field reflect.Value) proto.Message {
	return field.Elem().Elem().Field(0).Interface().(proto.Message)
}

// each calls f for every node of type N.
func each[N proto.Message](in proto.Message, f func(N)) {
	visit(in, func(n proto.Message) bool {
		if found, ok := n.(N); ok {
			f(found)
		}
		return true
	})
}

// content returns the message that a Node wraps, or nil.
func content(n *pg.Node) proto.Message {
	if n.GetNode() == nil {
		return nil
	}
	return oneOf(reflect.ValueOf(&n.Node).Elem())
}

func location(n *pg.Node) int32 {
	if c, ok := content(n).(interface{ GetLocation() int32 }); ok {
		return c.GetLocation()
	}
	return 0
}

// relocate maps the location of every node that has one.
func relocate(in proto.Message, to func(int32) int32) {
	visit(in, func(n proto.Message) bool {
		m := n.ProtoReflect()
		if fd := m.Descriptor().Fields().ByName("location"); fd != nil && fd.Kind() == protoreflect.Int32Kind {
			m.Set(fd, protoreflect.ValueOfInt32(to(int32(m.Get(fd).Int()))))
		}
		return true
	})
}

func words(list []*pg.Node) []string {
	out := make([]string, len(list))
	for i, n := range list {
		out[i] = n.GetString_().GetSval()
	}
	return out
}

// last returns the last string of a list, such as an unqualified name. It returns "" for * and for an empty list.
func last(list []*pg.Node) string {
	if len(list) == 0 {
		return ""
	}
	return list[len(list)-1].GetString_().GetSval()
}

func isStar(n *pg.Node) bool { return n.GetColumnRef() != nil && last(n.GetColumnRef().Fields) == "" }

// qualified splits a name into schema and name. pg_catalog becomes "".
func qualified(names []*pg.Node) (schema, name string) {
	if len(names) > 1 {
		schema = last(names[:len(names)-1])
	}
	if schema == "pg_catalog" {
		schema = ""
	}
	return schema, last(names)
}

func visibleName(rv *pg.RangeVar) string {
	if rv.Alias != nil {
		return rv.Alias.Aliasname
	}
	return rv.Relname
}

// tables calls f for each table reference that is not a visible CTE. A CTE sees the earlier CTEs of its WITH clause, or
// all of them if the clause is recursive.
func tables(in proto.Message, ctes []string, f func(*pg.RangeVar)) {
	visit(in, func(c proto.Message) bool {
		switch n := c.(type) {
		case *pg.RangeVar:
			if n.Schemaname != "" || !slices.Contains(ctes, n.Relname) {
				f(n)
			}
			return false
		case *pg.LockingClause: // refers to FROM items
			return false
		case *pg.WithClause: // handled with its statement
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

// put replaces a FROM item with a query or function, keeping its alias.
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

func column(name ...string) *pg.Node {
	ref := &pg.ColumnRef{}
	for _, n := range name {
		ref.Fields = append(ref.Fields, pg.MakeStrNode(n))
	}
	return &pg.Node{Node: &pg.Node_ColumnRef{ColumnRef: ref}}
}

func selecting(values []*pg.Node, from ...*pg.Node) *pg.Node {
	sel := &pg.SelectStmt{FromClause: from, LimitOption: pg.LimitOption_LIMIT_OPTION_DEFAULT,
		Op: pg.SetOperation_SETOP_NONE}
	for _, v := range values {
		sel.TargetList = append(sel.TargetList, &pg.Node{Node: &pg.Node_ResTarget{ResTarget: &pg.ResTarget{Val: v}}})
	}
	return &pg.Node{Node: &pg.Node_SelectStmt{SelectStmt: sel}}
}

// parse returns the tree of a single statement, or nil.
func parse(sql string) *pg.Node {
	tree, err := pgquery.Parse(sql)
	if err != nil || len(tree.Stmts) != 1 {
		return nil
	}
	return tree.Stmts[0].Stmt
}

// parserVersion is the version that pg_query requires in the trees that it deparses.
var parserVersion = func() int32 {
	tree, err := pgquery.Parse("")
	if err != nil {
		return 0
	}
	return tree.Version
}()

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
