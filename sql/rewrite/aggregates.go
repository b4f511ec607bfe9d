package rewrite

import (
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// aggregateCall prints a DuckDB aggregate call with the original call's DISTINCT, FILTER and OVER clauses.
type aggregateCall func(f, arg string) string

// aggregate translates a PostgreSQL aggregate into DuckDB aggregates. Aggregates with other argument forms have a nil
// entry.
type aggregate func(c *converter, v value, run aggregateCall) value

var aggregates = map[string]aggregate{
	"count": func(_ *converter, v value, run aggregateCall) value { return of(types.Int8, run("count", v.sql)) },
	"sum":   sum, "avg": average, "min": extreme("min"), "max": extreme("max"), "bool_and": boolAggregate("bool_and"),
	"bool_or": boolAggregate("bool_or"), "every": boolAggregate("bool_and"), "variance": variance("var_samp"),
	"var_samp": variance("var_samp"), "var_pop": variance("var_pop"), "stddev": variance("stddev_samp"),
	"stddev_samp": variance("stddev_samp"), "stddev_pop": variance("stddev_pop"), "string_agg": nil,
	"percentile_cont": nil, "percentile_disc": nil,
}

// aggregate translates an aggregate call. With OVER, its argument is evaluated after grouping.
func (e *expressions) aggregate(s *scope, n *pg.FuncCall, name string, agg aggregate) value {
	suffix := ""
	if n.Over != nil {
		suffix = e.over(s, n.Over)
	} else if g := s.groups; g != nil {
		g.raw++
		defer func() { g.raw-- }()
	}

	filter := ""
	if n.AggFilter != nil {
		filter = e.filter(s, n.AggFilter)
		suffix = " FILTER (WHERE " + filter + ")" + suffix
	}

	plain := !n.AggDistinct && len(n.AggOrder) == 0
	switch {
	case name == "percentile_cont" && n.Over == nil:
		return e.percentile(s, n, suffix)
	case name == "string_agg" && n.Over == nil:
		return e.stringAgg(s, n, suffix)
	case n.AggStar:
		return of(types.Int8, "count(*)"+suffix)
	case agg == nil || len(n.Args) != 1 || n.AggWithinGroup || n.Over != nil && !plain:
		unsupported(n.Location, "this form of %s", name)
	}

	v := e.value(s, n.Args[0]).orText()
	v.at = n.Location
	if name != "count" {
		v = parseNumericText(v)
	}

	ranked := (name == "min" || name == "max") && e.convert.in.Types[v.oid].Labels != nil
	if v.opaque && !ranked && (name != "count" || n.AggDistinct && v.equal == ByPostgres) {
		refuse(n.Location, "values of this type cannot be computed with in the shadow")
	}
	if filter != "" && fallible(n.Args[0]) { // DuckDB evaluates the argument even for filtered rows
		v.sql = "CASE WHEN " + filter + " THEN " + v.sql + " END"
	}

	// A division that is the whole argument runs for every row, so DuckDB may share it between the value and the scale.
	if args, ok := strings.CutPrefix(v.operand(), "numeric_div("); ok {
		v.origin.operand = "numeric_shared_div(" + args
	}
	distinct := ""
	if n.AggDistinct {
		e.convert.checkGroupable(v)
		distinct = "DISTINCT "
	}
	return agg(e.convert, v, func(f, arg string) string { return f + "(" + distinct + arg + ")" + suffix })
}

// sum widens as PostgreSQL does: integers to bigint, bigint to numeric, numerics keep the largest scale.
func sum(c *converter, v value, run aggregateCall) value {
	switch {
	case v.oid == types.Int2, v.oid == types.Int4:
		return of(types.Int8, cast(run("sum", v.sql), "BIGINT"))
	case v.dyn:
		return sumVarying(c, v, run)
	case v.oid == types.Int8, v.oid == types.Numeric:
		return inDecimal(run("sum", v.sql), 38, v.s)
	case v.oid == types.Float8:
		return of(v.oid, bounded(run, v.sql, "sum"))
	case v.oid == types.Interval:
		return sumIntervals(v, run)
	}
	return unsupported(v.at, "sum of this type")
}

// sumScale is the scale at which variable-scale numerics are summed. It leaves 14 integer digits.
const sumScale = 24

// sumVarying sums variable-scale numerics at a sufficient fixed scale. The result has the largest input scale.
func sumVarying(c *converter, v value, run aggregateCall) value {
	if number, scale, ok := v.split(); ok && number.s <= sumScale {
		total := inDecimal(run("sum", number.sql), 38, number.s)
		scale = run("max", firstScale([]string{number.sql}, []string{scale}))
		return withDisplayScale(total, scale)
	}
	shown := func(v value) value { return fromUnits(run("sum", units(v, sumScale)), run("max", scaleOf(v))) }
	if c.numerics.narrow() {
		return shown(v)
	}
	whole := rounded("trunc", v, 0)
	return c.numerics.arithmetic("+", inDecimal(run("sum", whole.sql), 38, 0), shown(c.numerics.arithmetic("-", v, whole)))
}

// scaleOf prints a numeric's display scale, as the argument of an aggregate.
func scaleOf(v value) string {
	if strings.HasPrefix(v.operand(), "numeric_") { // already a struct
		return v.operand() + ".s"
	}
	return numeric("of", v.operand()) + ".s"
}

// fromUnits returns the numeric with the given unscaled value at sumScale, and a display scale.
func fromUnits(units, scale string) value {
	return computed("exact", numeric("mul", units, unit(sumScale)), scale)
}

// bounded wraps a float aggregate so that it fails if an input is large enough for PostgreSQL's sum or sum of squares
// to overflow.
func bounded(run aggregateCall, arg, f string) string {
	odd := run("max", "CASE WHEN "+arg+" IS NULL OR abs("+arg+") < 1e150 THEN 0 ELSE 1 END")
	return "CASE WHEN " + odd + " = 1 THEN " + fail("22003", "value out of range") + " ELSE " + run(f, arg) + " END"
}

// average divides the sum of exact numbers by their count as numeric, and is NULL for no rows.
func average(c *converter, v value, run aggregateCall) value {
	counted := v.amount().sql
	switch {
	case isFloat(v.oid):
		return of(types.Float8, bounded(run, cast(v.sql, "DOUBLE"), "avg"))
	case v.oid == types.Interval:
		return averageInterval(v, run)
	case !isNumber(v.oid):
		unsupported(v.at, "avg of this type")
	case v.amount().dyn:
		counted = scaleOf(v)
	}
	total := inDecimal(run("sum", v.sql), 38, 0)
	if v.oid == types.Numeric {
		total = sum(c, v, run)
	}
	return divide(total, fixed("nullif("+cast(run("count", counted), "DECIMAL(19,0)")+", 0)", 19, 0))
}

func extreme(f string) aggregate {
	return func(c *converter, v value, run aggregateCall) value {
		if micros := v.validOrigin().micros; micros != "" {
			return elapsed(run(f, micros))
		}
		ranked := c.enumRank(v)
		c.checkComparable(ranked, true)
		if v.amount().dyn && c.numerics.narrow() { // much faster than comparing structs
			return fromUnits(run(f, units(v, sumScale)), run("arg_"+f, scaleOf(v)+", "+units(v, sumScale)))
		}

		v.konst, v.shifted = false, false // the result is NULL for no rows
		if key := ranked.amount().key(); key != v.sql {
			arg := v.sql
			v.sql = run("arg_"+f, arg+", "+key)
			if v.oid == types.Interval {
				v.sql = "CASE WHEN " + ambiguousExtreme(f, arg, run) + " THEN " +
					fail("0A000", "the shadow cannot choose between equal intervals that print differently") +
					" ELSE " + v.sql + " END"
			}
			return v
		}

		unsupportedIf(v.oid == types.Bool, v.at, "%s of this type", f)
		v.sql = run(f, v.sql)
		if v.oid == types.Varchar || v.oid == types.Name {
			v.oid = types.Text
		}
		return v
	}
}

// ambiguousExtreme tests whether the minimum or maximum is shared by equal intervals that print differently, such as 1
// month and 30 days. PostgreSQL returns whichever it reads last.
func ambiguousExtreme(f, arg string, run aggregateCall) string {
	extreme := func(sign string) string {
		return "(" + run(f, let(arg, "CASE WHEN x IS NOT NULL THEN {k: "+intervalKey+", l: "+sign+
			"("+cast(monthsOf("x"), "HUGEINT")+" * 4294967296 + day(x))} END")) + ").l"
	}
	return extreme("") + " <> -" + extreme("-")
}

func boolAggregate(f string) aggregate {
	return func(c *converter, v value, run aggregateCall) value {
		return of(types.Bool, run(f, c.as(v, types.Bool).sql))
	}
}

// variance supports only floats, which agree up to rounding. For exact numbers PostgreSQL computes (n Σx² - (Σx)²) /
// n(n-1) in numeric.
func variance(f string) aggregate {
	return func(_ *converter, v value, run aggregateCall) value {
		if !isFloat(v.oid) {
			refuse(v.at, "%s of exact numbers is not supported by the shadow; cast the argument to double precision", f)
		}
		return of(types.Float8, bounded(run, cast(v.sql, "DOUBLE"), f))
	}
}

// dependsOnInputOrder reports whether a statement has a string_agg that depends on input order.
func dependsOnInputOrder(stmt *pg.SelectStmt) bool {
	return anywhere(stmt, func(n *pg.FuncCall) bool {
		return pgquery.Last(n.Funcname) == "string_agg" && len(n.AggOrder) == 0 && !n.AggDistinct
	})
}

func (e *expressions) stringAgg(s *scope, n *pg.FuncCall, suffix string) value {
	unsupportedIf(len(n.Args) != 2 || n.AggDistinct && len(n.AggOrder) > 0, n.Location, "this form of string_agg")
	args := e.list(s, n.Args)
	text, distinct, order := e.convert.textual(args[0]), "", e.orderBy(s, n.AggOrder, nil, false)
	if len(n.AggOrder) == 0 && s.order != "" {
		order = " ORDER BY " + s.order
	}
	if n.AggDistinct { // PostgreSQL implements DISTINCT by sorting
		e.convert.checkComparable(args[0], true)
		distinct, order = "DISTINCT ", " ORDER BY "+text
	}
	return of(types.Text, "string_agg("+distinct+text+", "+quote.Standard(args[1].text("the separator"))+order+")"+suffix)
}

// percentile translates percentile_cont with a constant fraction, using PostgreSQL's exact formula.
func (e *expressions) percentile(s *scope, n *pg.FuncCall, suffix string) value {
	const refused = "this form of percentile_cont is not supported by the shadow"
	refuseIf(len(n.Args) != 1 || len(n.AggOrder) != 1, n.Location, refused)
	by := n.AggOrder[0].GetSortBy()
	v, p := e.value(s, by.Node), e.value(s, n.Args[0])
	refuseIf(!isNumber(v.oid) || by.SortbyDir == pg.SortByDir_SORTBY_DESC || !p.konst, n.Location, refused)
	fraction := e.convert.explicit(p, types.Float8).sql
	values := "list_sort(list_filter(list(" + toNumber(v, types.Float8).sql + ")" + suffix +
		", lambda x: x IS NOT NULL))"
	place := let(values, "{l: x, p: "+fraction+" * (len(x) - 1)}")
	between := let(place, "{lo: x.l[CAST(floor(x.p) AS BIGINT) + 1], hi: x.l[CAST(ceil(x.p) AS BIGINT) + 1], "+
		"p: x.p - floor(x.p)}")
	return of(types.Float8, "CASE WHEN "+fraction+" BETWEEN 0 AND 1 THEN "+
		let(between, "CASE WHEN x.p = 0 THEN x.lo ELSE x.lo + x.p * (x.hi - x.lo) END")+
		" WHEN "+fraction+" IS NOT NULL THEN "+fail("22003", "the fraction is not between 0 and 1")+" END")
}
