package rewrite

import (
	"context"
	_ "embed"
	"fmt"
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// The mirror evaluates constant subexpressions, including now() and parameters. It reports their types when a statement
// is prepared, and computes them in the session's transaction when the statement runs.

// Constant is an expression that the mirror evaluates.
type Constant struct {
	SQL    string
	OID    uint32 // 0 until the mirror has reported it
	TypMod int32
}

// foldable lists the immutable or stable functions without side effects that the mirror may evaluate in advance.
var foldable = set(foldableNames)

//go:embed foldable.txt
var foldableNames string

// constant reports whether an expression has no column, subquery, aggregate or non-foldable function.
func constant(n *pg.Node) bool { return constantCache{}.constant(n) }

// constantCache caches which nodes are constant, so that checking every level of an expression takes linear time.
type constantCache map[*pg.Node]bool

func (f constantCache) constant(n *pg.Node) bool {
	ok, known := f[n]
	if known {
		return ok
	}
	ok = true
	pgquery.Walk(n, func(m proto.Message) bool {
		switch c := m.(type) {
		case *pg.Node:
			if c != n {
				ok = ok && f.constant(c)
				return false
			}
		case *pg.A_Const, *pg.ParamRef, *pg.TypeCast, *pg.TypeName, *pg.A_Expr, *pg.BoolExpr, *pg.NullTest,
			*pg.CaseExpr, *pg.CaseWhen, *pg.CoalesceExpr, *pg.MinMaxExpr, *pg.SQLValueFunction, *pg.A_ArrayExpr,
			*pg.String, *pg.List, *pg.Integer, *pg.Float, *pg.Boolean, *pg.BitString, *pg.BooleanTest, *pg.NamedArgExpr:
		case *pg.FuncCall:
			schema, name := qualified(c.Funcname)
			ok = ok && schema == "" && foldable[name] && c.Over == nil && !c.AggStar && !c.AggDistinct && c.AggFilter == nil &&
				len(c.AggOrder) == 0
		default:
			ok = false
		}
		return ok
	})
	f[n] = ok
	return ok
}

// folds reports whether an expression is constant but not a plain literal, which takes its type from the context.
func folds(n *pg.Node) bool { return constantCache{}.folds(n) }

func (f constantCache) folds(n *pg.Node) bool {
	switch n.GetNode().(type) {
	case *pg.Node_AConst, *pg.Node_List, *pg.Node_RowExpr, *pg.Node_String_, *pg.Node_NamedArgExpr, *pg.Node_CaseWhen,
		*pg.Node_Integer, *pg.Node_Float, *pg.Node_Boolean, *pg.Node_BitString, *pg.Node_TypeName, nil:
		return false
	}
	return f.constant(n)
}

// Constants returns the statement's distinct maximal constant expressions. Pass them, with their types and in this
// order, in Input.Constants.
func (q *Query) Constants(ctx context.Context) ([]string, error) {
	var out []string
	q.printed = map[*pg.Node]string{}
	seen, f := map[string]bool{}, constantCache{}
	var failed error
	pgquery.Walk(q.stmt, func(m proto.Message) bool {
		n, _ := m.(*pg.Node)
		if !f.folds(n) {
			return failed == nil && n.GetTypeName() == nil
		}
		if failed == nil {
			failed = ctx.Err()
		}
		if failed != nil {
			return false
		}

		text, err := deparse(n)
		q.printed[n] = text
		if sqlerr.Code(err) == sqlerr.StatementTooComplex {
			failed = err
		} else if err != nil {
			failed = sqlerr.New(sqlerr.FeatureNotSupported, "this expression is not supported by the shadow").
				WithDetail("%s", err.Error())
		} else if !seen[text] {
			seen[text] = true
			out = append(out, text)
		}
		return false
	})
	return out, failed
}

// elements maps array types to their element types.
var elements = map[uint32]uint32{1000: types.Bool, 1005: types.Int2, 1007: types.Int4, 1016: types.Int8,
	1009: types.Text, 1015: types.Varchar, 1231: types.Numeric, 1021: types.Float4, 1022: types.Float8, 1182: types.Date,
	1115: types.Timestamp, 1185: types.TimestampTZ, 2951: types.UUID}

// Text returns the select item that evaluates the constant in a format independent of session settings.
func (c Constant) Text() string {
	e := "(" + c.SQL + ")"
	switch c.OID {
	case types.Float4, types.Float8:
		return "pg_catalog.encode(pg_catalog.float8send(" + e + "::float8), 'hex')"
	case types.Date, types.Timestamp, types.TimestampTZ, types.Time:
		return "pg_catalog.to_json(" + e + ") #>> '{}'"
	case types.Interval:
		return fmt.Sprintf("(extract(year from %[1]s) * 12 + extract(month from %[1]s))::int || ' ' || "+
			"extract(day from %[1]s)::int || ' ' || (extract(hour from %[1]s) * 3600000000 + "+
			"extract(minute from %[1]s) * 60000000 + extract(microseconds from %[1]s))::bigint", e)
	case types.LSN:
		return "(" + e + " - '0/0'::pg_lsn)::text"
	case types.Bytea:
		return "pg_catalog.encode(" + e + ", 'hex')"
	case types.BPChar: // a cast to text would strip the padding
		return "CASE WHEN " + e + " IS NOT NULL THEN pg_catalog.concat(" + e + ") END"
	}

	if _, ok := elements[c.OID]; ok {
		return "pg_catalog.to_json(" + e + ")::text"
	}
	// A cast to text can differ from the type's output function, as for inet.
	if types.Of(c.OID, -1).Name == "" {
		return "CASE WHEN " + e + " IS DISTINCT FROM NULL THEN pg_catalog.concat(" + e + ") END"
	}
	return e + "::text"
}

// constants holds the constants of one translation and their values.
type constants struct {
	list    []Constant
	places  map[string]int // index in list, by SQL text
	values  []*string      // nil at prepare time
	printed map[*pg.Node]string
}

func (c *constants) pending() bool { return c.values == nil }

// computed returns the type and value of an expression that Constants listed.
func (c *constants) computed(n *pg.Node) (oid uint32, text *string) {
	sql, ok := c.printed[n]
	if !ok {
		sql, _ = deparse(n) // on failure, the lookup below fails
	}
	i, ok := c.places[sql]
	unsupportedIf(!ok, location(n), "this expression")
	return c.list[i].OID, c.value(i)
}

// add adds a constant for the mirror to evaluate, unless it is already listed.
func (c *constants) add(sql string, oid uint32) *string {
	i, ok := c.places[sql]
	if !ok {
		i = len(c.list)
		c.places[sql] = i
		c.list = append(c.list, Constant{SQL: sql, OID: oid, TypMod: -1})
	}
	return c.value(i)
}

func (c *constants) value(i int) *string {
	if i < len(c.values) {
		return c.values[i]
	}
	return nil
}

// wholeNumber reads a constant integer; ok is false for NULL or no expression.
func (c *constants) wholeNumber(n *pg.Node) (number int64, ok bool) {
	text := new(string)
	switch a := n.GetAConst(); {
	case n == nil || a.GetIsnull():
		return 0, false
	case a != nil && (a.GetIval() != nil || a.GetVal() == nil): // pg_query omits the value 0
		return int64(a.GetIval().GetIval()), true
	case a != nil:
		*text = a.GetFval().GetFval()
	case folds(n):
		_, text = c.computed(n)
	}
	if text == nil {
		return 0, false
	}
	number, err := strconv.ParseInt(*text, 10, 64)
	refuseIf(err != nil, location(n), "this must be a constant whole number in the shadow")
	return number, true
}
