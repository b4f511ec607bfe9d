package rewrite

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/catalog"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// function translates a function in FROM: a foreshadow function or generate_series.
func (f *sources) function(s *scope, n *pg.RangeFunction) string {
	var called *pg.FuncCall
	if len(n.Functions) == 1 {
		called = n.Functions[0].GetList().Items[0].GetFuncCall()
	}
	unsupportedIf(called == nil || n.Ordinality || n.IsRowsfrom || len(n.Coldeflist) > 0, 0, "this function in FROM")
	schema, name := qualified(called.Funcname)
	defined, ours := catalog.FunctionNamed(name)
	switch {
	case ours && schema == "foreshadow":
		if !givesRange(called.Args) {
			defined = defined.ByTransaction()
		}
		return f.own(s, n, called, defined)
	case schema != "" || name != "generate_series" || f.exprs.convert.in.Own[name]:
		unsupported(called.Location, "function %s in FROM", name)
	}
	return f.series(s, n, called)
}

// givesRange reports whether the arguments of undo or redo begin with two times instead of a transaction ID.
func givesRange(args []*pg.Node) bool {
	others := slices.DeleteFunc(slices.Clone(args), func(a *pg.Node) bool {
		name := a.GetNamedArgExpr().GetName()
		return name == "tables" || name == "keep_columns"
	})
	return len(others) > 1 && args[0].GetAConst().GetIval() == nil && args[0].GetAConst().GetFval() == nil &&
		args[1].GetAArrayExpr() == nil
}

// own translates a function of schema foreshadow. It runs before the statement, so its arguments must be constant.
func (f *sources) own(s *scope, n *pg.RangeFunction, called *pg.FuncCall, defined catalog.Function) string {
	u := Use{CTE: fmt.Sprintf("r%d", len(f.uses)+1), Function: defined.Name, Args: make([]*string, len(defined.Params))}
	cols := make([]col, len(defined.Columns))
	for i, c := range defined.Columns {
		text := cast("s."+quote.Ident(c.Name), types.Of(c.OID(), -1).DuckDB)
		u.Columns = append(u.Columns, fmt.Sprintf("%s AS c%d", text, i+1))
		cols[i] = col{c.Name, f.exprs.convert.column(Column{Name: c.Name, OID: c.OID()}, fmt.Sprintf("c%d", i+1))}
	}

	given := make([]*pg.Node, len(defined.Params))
	for i, a := range called.Args {
		if named := a.GetNamedArgExpr(); named != nil {
			i, a = slices.IndexFunc(defined.Params, func(p catalog.Param) bool { return p.Name == named.Name }), named.Arg
		}
		if i < 0 || i >= len(given) { // PostgreSQL reports the precise error when it checks the statement
			refuse(called.Location, "the arguments do not match the parameters of function %s", defined.Name)
		}
		given[i] = a
	}

	for i, p := range defined.Params {
		if given[i] != nil || p.Default != "NULL" {
			u.Args[i] = f.exprs.convert.constants.argument(given[i], p)
		}
	}
	f.uses = append(f.uses, u)
	n.Alias = cmp.Or(n.Alias, &pg.Alias{Aliasname: defined.Name})
	if len(cols) == 1 {
		cols[0].name = n.Alias.Aliasname
	}
	return f.add(s, defined.Name, n.Alias, u.CTE, cols)
}

// argument has the mirror evaluate a constant as the parameter's type. A time may have any type, and is returned as
// setting-independent text.
func (c *constants) argument(n *pg.Node, p catalog.Param) *string {
	text := p.Default
	if n != nil {
		refuseIf(!constant(n), location(n), "arguments of this function must be constant")
		var err error
		if text, err = deparse(n); err != nil {
			unsupported(location(n), "this argument")
		}
	}
	sql, oid := "CAST("+text+" AS "+p.Type+")", p.OID()
	if p.Type == catalog.AnyTime {
		sql, oid = "pg_catalog.to_json((SELECT "+text+")) #>> '{}'", types.Text
	}
	v := c.add(sql, oid)
	if v == nil && !c.pending() {
		raise(sqlerr.InvalidParameterValue, "argument "+p.Name+" must not be NULL")
	}
	return v
}

// series translates generate_series of integers or timestamps.
func (f *sources) series(s *scope, n *pg.RangeFunction, called *pg.FuncCall) string {
	inner, lateral := s.nonLateral(), ""
	if n.Lateral || len(s.tables) > 0 { // functions are implicitly LATERAL
		inner, lateral = s, "LATERAL "
	}
	c, args := f.exprs.convert, f.exprs.list(inner, called.Args)
	unsupportedIf(len(args) < 2 || len(args) > 3 || args[0].untyped(), called.Location, "this form of generate_series")
	if args[1].untyped() {
		args[1] = c.as(args[1], args[0].oid)
	}

	oid := args[0].oid
	switch {
	case isInt(oid) && isInt(args[1].oid):
		oid = wider(oid, args[1].oid)
		for i, a := range args {
			args[i].sql = cast(c.as(a, oid).sql, "BIGINT")
		}
	case isDateTime(oid) && isDateTime(args[1].oid) && len(args) == 3:
		oid = laterDateTime(oid, args[1].oid)
		if args[0].oid == types.Date && args[1].oid == types.Date {
			oid = types.TimestampTZ
		}
		args = []value{c.explicit(args[0], oid), c.explicit(args[1], oid), c.as(args[2], types.Interval)}
		if oid == types.TimestampTZ {
			c.checkZone("", called.Location)
			args[1].sql = seriesEnd(args[0].sql, args[1].sql, args[2].sql)
		}
	default:
		unsupported(called.Location, "this form of generate_series")
	}

	name := cmp.Or(n.Alias.GetAliasname(), "generate_series")
	source := "(SELECT " + cast("g", types.Of(oid, -1).DuckDB) + " AS c1 FROM " +
		call("generate_series", texts(args)...) + " AS g(g))"
	return lateral + f.add(s, name, n.Alias, source, []col{{name, of(oid, "c1")}})
}

// seriesEnd returns the end of a series, or NULL if the series is empty. After an empty series, DuckDB 1.5.6 returns no
// rows for the remaining input.
func seriesEnd(from, to, step string) string {
	return fmt.Sprintf("CASE WHEN %[3]s > to_days(0) AND %[1]s > %[2]s OR %[3]s < to_days(0) AND %[1]s < %[2]s THEN NULL "+
		"ELSE %[2]s END", from, to, step)
}

// sample translates TABLESAMPLE. The shadow has no pages, so SYSTEM also samples row by row.
func (f *sources) sample(s *scope, n *pg.RangeTableSample) string {
	method := pgquery.Last(n.Method)
	share, ok := percentage(n)
	unsupportedIf(method != "system" && method != "bernoulli" || !ok, n.Location, "this TABLESAMPLE")
	text := f.item(s, n.Relation) + " TABLESAMPLE BERNOULLI(" + strconv.FormatFloat(share, 'f', -1, 64) + " PERCENT)"
	if n.Repeatable != nil {
		seed := n.Repeatable.GetAConst().GetIval()
		unsupportedIf(seed == nil || seed.Ival < 0, n.Location, "this REPEATABLE")
		text += fmt.Sprintf(" REPEATABLE (%d)", seed.Ival)
	}
	return text
}

// percentage returns the sampling percentage, if it is a valid numeric constant.
func percentage(n *pg.RangeTableSample) (share float64, ok bool) {
	if len(n.Args) != 1 || n.Args[0].GetAConst() == nil {
		return 0, false
	}
	c := n.Args[0].GetAConst()
	share = float64(c.GetIval().GetIval())
	if f := c.GetFval(); f != nil {
		share, _ = strconv.ParseFloat(f.Fval, 64) // out-of-range values become infinite
	}
	return share, c.GetSval() == nil && !c.Isnull && share >= 0 && share <= 100
}
