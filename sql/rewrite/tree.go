package rewrite

import (
	"cmp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"foreshadow/sql/pgquery"
)

// This file has general helpers for PostgreSQL syntax trees.

func location(n *pg.Node) int32 {
	if c, ok := pgquery.Content(n).(interface{ GetLocation() int32 }); ok {
		return c.GetLocation()
	}
	return 0
}

// relocate maps the location of every node that has one.
func relocate(in proto.Message, to func(int32) int32) {
	pgquery.Walk(in, func(n proto.Message) bool {
		m := n.ProtoReflect()
		if fd := m.Descriptor().Fields().ByName("location"); fd != nil && fd.Kind() == protoreflect.Int32Kind {
			m.Set(fd, protoreflect.ValueOfInt32(to(int32(m.Get(fd).Int()))))
		}
		return true
	})
}

func isStar(n *pg.Node) bool {
	return n.GetColumnRef() != nil && pgquery.Last(n.GetColumnRef().Fields) == ""
}

// qualified splits a name into schema and name. pg_catalog becomes "".
func qualified(names []*pg.Node) (schema, name string) {
	if len(names) > 1 {
		schema = pgquery.Last(names[:len(names)-1])
	}
	if schema == "pg_catalog" {
		schema = ""
	}
	return schema, pgquery.Last(names)
}

func visibleName(rv *pg.RangeVar) string { return cmp.Or(rv.Alias.GetAliasname(), rv.Relname) }

// anywhere reports whether a tree has a node of type N that passes test.
func anywhere[N any](in proto.Message, test func(N) bool) (found bool) {
	pgquery.Walk(in, func(m proto.Message) bool {
		n, ok := m.(N)
		found = found || ok && test(n)
		return !found
	})
	return found
}

// fromTables calls f for each table in the FROM clause of each SELECT.
func fromTables(stmt *pg.Node, f func(*pg.SelectStmt, *pg.RangeVar)) {
	pgquery.Each(stmt, func(sel *pg.SelectStmt) {
		for _, item := range sel.FromClause {
			pgquery.Walk(item, func(n proto.Message) bool {
				if rv, ok := n.(*pg.RangeVar); ok {
					f(sel, rv)
				}
				_, inner := n.(*pg.SelectStmt)
				return !inner
			})
		}
	})
}

// castNode returns a cast of an expression to a type.
func castNode(arg *pg.Node, to *pg.TypeName) *pg.Node {
	return &pg.Node{Node: &pg.Node_TypeCast{TypeCast: &pg.TypeCast{Arg: arg, TypeName: to}}}
}

func builtInType(name string) *pg.TypeName {
	return &pg.TypeName{Names: []*pg.Node{pg.MakeStrNode("pg_catalog"), pg.MakeStrNode(name)}, Typemod: -1}
}

// tables calls f for each table reference that is not a visible CTE. A CTE sees the earlier CTEs of its WITH clause, or
// all of them if the clause is recursive.
func tables(in proto.Message, ctes []string, f func(*pg.RangeVar)) {
	pgquery.Walk(in, func(c proto.Message) bool {
		switch n := c.(type) {
		case *pg.RangeVar:
			if n.Schemaname != "" || !slices.Contains(ctes, n.Relname) {
				f(n)
			}
			return false
		case *pg.LockingClause, *pg.WithClause: // the first refers to FROM items; the second is handled with its statement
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
		alias = cmp.Or(rv.Alias, &pg.Alias{Aliasname: rv.Relname})
	}
	if f := body.GetRangeFunction(); f != nil {
		f.Alias, n.Node = alias, body.Node
		return
	}
	n.Node = &pg.Node_RangeSubselect{RangeSubselect: &pg.RangeSubselect{Subquery: body, Alias: alias,
		Lateral: n.GetRangeFunction().GetLateral()}}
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
	tree, _ := pgquery.Parse("") // cannot fail
	return tree.GetVersion()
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
