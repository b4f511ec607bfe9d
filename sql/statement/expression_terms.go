package statement

import (
	"cmp"
	"slices"
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
)

// TermReader reads the terms of one statement's plans. The zero value accepts no expressions.
type TermReader struct {
	acceptsExpressions bool
	constants          []string // of the statement; any other constant in a plan is the value of a parameter
}

// NewTermReader returns a reader that accepts expressions over one relation's columns and the statement's constants,
// such as COALESCE(started, created) or data ->> 'key'. The server may refuse to index them.
func NewTermReader(sql string) TermReader {
	r := TermReader{acceptsExpressions: true}
	constants, _ := findConstants(sql)
	for _, c := range constants {
		r.constants = append(r.constants, c.value)
	}
	return r
}

// expressionTerm returns one Term or none. It accepts no name with a user's schema, so a session whose search_path is
// pg_catalog runs only built-in code when it builds the index.
func (r TermReader) expressionTerm(n *pg.Node, place Place) []Term {
	if n == nil {
		return nil
	}
	n = proto.CloneOf(n)
	t := Term{Place: place}
	isAccepted := true
	pgquery.Each(n, func(m proto.Message) {
		column, isColumn := m.(*pg.ColumnRef)
		if !isColumn {
			isAccepted = isAccepted && r.accepts(m)
			return
		}

		name := pgquery.Strings(column.Fields)
		t.Alias = cmp.Or(t.Alias, name[0])
		t.Column = cmp.Or(t.Column, name[len(name)-1])
		isAccepted = isAccepted && len(name) == 2 && name[0] == t.Alias
		column.Fields = column.Fields[len(name)-1:]
	})
	if !isAccepted || t.Column == "" {
		return nil
	}

	key, err := pgquery.DeparseExpression(n)
	if err != nil {
		return nil
	}
	t.Key = "(" + key + ")"
	return []Term{t}
}

func (r TermReader) accepts(m proto.Message) bool {
	switch n := m.(type) {
	case *pg.A_Const:
		return !n.Isnull && slices.Contains(r.constants, constantValue(n))
	case *pg.FuncCall:
		return lacksUserSchema(n.Funcname)
	case *pg.A_Expr:
		return lacksUserSchema(n.Name)
	case *pg.TypeName:
		return lacksUserSchema(n.Names)
	case *pg.ParamRef:
		return false
	}
	return true
}

// convertsValue reports whether n is a cast, other than one that plans show for every comparison of a varchar.
func convertsValue(n *pg.Node) bool {
	cast := n.GetTypeCast()
	return cast != nil && !slices.Contains([]string{"text", "bpchar"}, pgquery.Last(cast.TypeName.Names))
}

func lacksUserSchema(name []*pg.Node) bool {
	return len(name) == 1 || pgquery.Strings(name)[0] == "pg_catalog"
}

func constantValue(n *pg.A_Const) string {
	if n.GetIval() != nil {
		return strconv.Itoa(int(n.GetIval().Ival))
	}
	return n.GetSval().GetSval() + n.GetFval().GetFval()
}
