package statement

import (
	"fmt"
	"math"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

// A constant has a type, but the parameter that replaces it has none. This file adds casts where PREPARE would infer no
// type or the wrong one.

var (
	aggregates = []string{"count", "sum", "avg", "min", "max", "array_agg", "string_agg", "json_agg", "jsonb_agg",
		"json_object_agg", "jsonb_object_agg", "bool_and", "bool_or", "every", "stddev", "variance"}
	// numeric lists functions that are overloaded for several numeric types.
	numeric = []string{"count", "sum", "avg", "min", "max", "generate_series", "abs", "mod"}
	// variadic lists functions that accept any type.
	variadic = []string{"json_build_object", "jsonb_build_object", "json_build_array", "jsonb_build_array", "concat",
		"concat_ws", "format", "to_json", "to_jsonb", "array_agg", "json_agg", "jsonb_agg", "json_object_agg",
		"jsonb_object_agg", "num_nulls", "num_nonnulls", "unnest"}
	clocks = []string{"now", "transaction_timestamp", "statement_timestamp", "clock_timestamp"}
)

// optionExamples holds a valid value for the arguments that reject most texts, by function and position. The parser
// turns AT TIME ZONE and ESCAPE into such calls.
var optionExamples = map[string][]string{
	"timezone": {"UTC"}, "date_trunc": {2: "UTC"}, "like_escape": {1: `\`}, "similar_to_escape": {1: `\`},
	"encode": {1: "hex"}, "regexp_replace": {3: "g"}, "setweight": {1: "A"},
	"current_setting": {RequiredSetting}, "set_config": {"foreshadow.replay"},
}

// RequiredSetting is the Example for the name of a setting that must exist.
const RequiredSetting = "TimeZone"

// optionalSettingExamples makes current_setting with two arguments return NULL, which its callers must expect.
var optionalSettingExamples = []string{"foreshadow.unset", "true"}

func isParam(n *pg.Node) bool { return n.GetParamRef() != nil }

// typeArithmetic adds casts where both operands are parameters, or where a time needs an interval.
func (x *editor) typeArithmetic(e *pg.A_Expr, op string) {
	switch {
	case !isParam(e.Rexpr):
	case op == "||":
		x.cast(e.Lexpr, "text")
	case !slices.Contains([]string{"+", "-", "*", "/", "%"}, op):
	case isParam(e.Lexpr):
		x.cast(e.Lexpr, "int")
	case e.Lexpr == nil, (op == "+" || op == "-") && temporal(e.Lexpr) == "date":
		x.cast(e.Rexpr, "int")
	case (op == "+" || op == "-") && temporal(e.Lexpr) == "timestamp":
		x.cast(e.Rexpr, "interval")
	}
}

// clock returns "date" or "timestamp" for an expression that reads the clock, and "" otherwise.
func clock(n *pg.Node) string {
	if f := n.GetFuncCall(); f != nil && len(f.Args) == 0 && slices.Contains(clocks, pgquery.Last(f.Funcname)) {
		return "timestamp"
	}
	switch n.GetSqlvalueFunction().GetOp() {
	case pg.SQLValueFunctionOp_SVFOP_CURRENT_DATE:
		return "date"
	case pg.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP, pg.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP_N,
		pg.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP, pg.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP_N:
		return "timestamp"
	}
	return ""
}

func (x *editor) clock(n *pg.Node, at int) {
	kind := clock(n)
	if kind == "" || x.ahead == 0 {
		return
	}
	last := x.token(at)
	for x.word(last+1) == "." {
		last += 2 // pg_catalog.now()
	}
	if kind == "timestamp" && x.word(last+1) == "(" {
		last = x.find(last+2, pg.Token_ASCII_41)
	}
	by := fmt.Sprintf(" + '%d s'::interval)", int64(x.ahead.Seconds()))
	if kind == "date" {
		by = fmt.Sprintf(" + %d)", int64(math.Round(x.ahead.Hours()/24)))
	}
	x.replace(at, at, "(")
	x.replace(int(x.tokens[last].End), int(x.tokens[last].End), by)
}

// temporal returns "date" or "timestamp" if an expression evidently has that type.
func temporal(n *pg.Node) string {
	if t := n.GetTypeCast().GetTypeName(); t != nil && len(t.ArrayBounds) == 0 {
		return map[string]string{"date": "date", "timestamp": "timestamp", "timestamptz": "timestamp"}[pgquery.Last(t.Names)]
	}
	if f := pgquery.Last(n.GetFuncCall().GetFuncname()); f == "timezone" || f == "date_trunc" {
		return "timestamp"
	}
	return clock(n)
}

func (r *reader) call(f *pg.FuncCall, sc *scope, u use) {
	r.sql.extract(f)
	function := pgquery.Last(f.Funcname)
	r.sql.typeArguments(f, function)
	r.out.SessionLock = r.out.SessionLock || sessionLock.MatchString(function)
	if function == "concat" && u.Place == Pattern {
		r.wildcards(f.Args)
	}

	examples := optionExamples[function]
	if function == "current_setting" && len(f.Args) == 2 {
		examples = optionalSettingExamples
	}
	for i, a := range f.Args {
		inner := use{Example: at(examples, i)}
		switch {
		case inner.Example != "":
			inner.Place = Option
		case function == "like_escape":
			inner = u
		case i == 0 && (function == "extract" || function == "date_trunc" || function == "date_part"):
			inner.Place = Field
		case function == "unnest":
			inner, inner.List = u, true
		case len(f.Args) == 1 && !slices.Contains(aggregates, function):
			inner, inner.Expression = u, "" // in lower($1), the parameter is the function's input
		}
		r.expr(a, sc, inner)
	}

	r.each(f.AggOrder, sc)
	r.expr(f.AggFilter, sc, use{})
	if f.Over != nil {
		r.inside(f.Over, sc)
	}
}

func (x *editor) typeArguments(f *pg.FuncCall, function string) {
	for i, a := range f.Args {
		switch {
		case function == "unnest":
			x.cast(a, "text[]")
		case slices.Contains(variadic, function):
			x.cast(a, "text")
		case i > 0 || !slices.Contains(numeric, function):
		case a.GetCaseExpr() != nil:
			x.typeCase(a.GetCaseExpr())
		case len(f.Args) == 1 || isParam(f.Args[1]):
			x.cast(a, "int")
		}
	}
}

// typeCase makes a CASE expression an integer if all its results are parameters.
func (x *editor) typeCase(c *pg.CaseExpr) {
	typed := func(when *pg.Node) bool { return !isParam(when.GetCaseWhen().Result) }
	if !slices.ContainsFunc(c.Args, typed) && (c.Defresult == nil || isParam(c.Defresult)) {
		x.cast(c.Args[0].GetCaseWhen().Result, "int")
	}
}

// typeCounters casts the initial values of counters in a recursive query, such as 0 AS depth.
func (x *editor) typeCounters(s *pg.SelectStmt) {
	parts := union(s)
	for i, n := range parts[len(parts)-1] {
		if op := pgquery.Last(n.GetResTarget().Val.GetAExpr().GetName()); op != "+" && op != "-" {
			continue
		}
		for _, targets := range parts[:len(parts)-1] {
			x.cast(at(targets, i).GetResTarget().GetVal(), "int")
		}
	}
}

func union(s *pg.SelectStmt) [][]*pg.Node {
	if s.GetLarg() == nil {
		return [][]*pg.Node{s.GetTargetList()}
	}
	return append(union(s.Larg), union(s.Rarg)...)
}

func (r *reader) cases(c *pg.CaseExpr, sc *scope, u use) {
	r.expr(c.Arg, sc, use{})
	for i, n := range c.Args {
		when := use{}
		if c.Arg != nil {
			when = r.compared(c.Arg, sc, Equal, "=")
		}
		r.expr(n.GetCaseWhen().Expr, sc, when)
		if u.Place == Set { // a bulk update has one branch for each key in its IN list
			pgquery.Each(n.GetCaseWhen().Expr, func(ref *pg.ParamRef) {
				if p := r.params[ref.Number]; p != nil && p.Place == Equal {
					p.Element = i
				}
			})
		}
		r.expr(n.GetCaseWhen().Result, sc, u)
	}
	r.expr(c.Defresult, sc, u)
}

// nullTest is $1 IS NULL.
type nullTest struct {
	param *pg.ParamRef
	test  *pg.NullTest
	scope *scope
}

// typeNullTests handles parameters that are tested for NULL before they are compared, as in $1 IS NULL OR x = $1. Only
// the server knows the column's type, so a comparison is added that fixes the type and that the planner then removes.
func (r *reader) typeNullTests() {
	for _, n := range r.nullTests {
		p := r.params[n.param.Number]
		p.Optional = true
		if p.Column == "" || p.Place == Part || p.List || p.Distance != "" || p.Expression != "" || len(p.Relations) != 1 {
			continue
		}
		name := n.scope.qualify(p.Column, p.Relations[0])
		if name == "" {
			continue
		}
		start, end := int(n.param.Location), r.sql.end(n.param)
		i := r.sql.token(int(n.test.Location)) + 1
		if n.test.Nulltesttype == pg.NullTestType_IS_NOT_NULL {
			i++
		}
		r.sql.replace(start, end, "(false AND "+name+" = "+r.sql.text[start:end]+" OR "+r.sql.text[start:end])
		r.sql.replace(int(r.sql.tokens[i].End), int(r.sql.tokens[i].End), ")")
	}
}

// qualify returns a qualified reference to a relation's column that is valid in this scope, or "".
func (sc *scope) qualify(column string, relation int) string {
	for s := sc; s != nil; s = s.outer {
		for _, src := range s.sources {
			if src.derived == nil && src.relation == relation && src.name != "excluded" {
				return quote.Qualified(src.name, column)
			}
		}
	}
	return ""
}
