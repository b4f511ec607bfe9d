package rewrite

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// function is one overload: its argument count (-1 for any) and its translation.
type function struct {
	args int
	call func(c *converter, args []value, at int32) value
}

// functions lists the supported scalar functions. Any function not listed here, in aggregates or in windowFunctions is
// rejected.
var functions = map[string][]function{
	// text
	"length": {length}, "char_length": {length}, "character_length": {length},
	"octet_length": {orBytes(types.Int4, "CAST(octet_length(%s) AS INTEGER)", form("p", types.Int4, "CAST(strlen(%s) AS INTEGER)"))},
	"ascii":        {form("b", types.Int4, "CAST(ascii(%s) AS INTEGER)")},
	"md5":          {orBytes(types.Text, "md5(%s)", form("b", types.Text, "md5(%s)"))},
	"lower":        {form("c", types.Text, "lower(%s)")},
	"upper": {form("c", types.Text, "CASE WHEN contains(%[1]s, 'ß') THEN array_to_string("+ // PostgreSQL leaves ß unchanged
		"list_transform(string_split(%[1]s, 'ß'), lambda x: upper(x)), 'ß') ELSE upper(%[1]s) END")},
	"replace":   {form("ttt", types.Text, "replace(%s, %s, %s)")},
	"translate": {form("ttt", types.Text, "translate(%s, %s, %s)")},
	"btrim":     trim("trim"), "ltrim": trim("ltrim"), "rtrim": trim("rtrim"), "lpad": pad("lpad"), "rpad": pad("rpad"),
	"left": {form("ti", types.Text, "left(%s, %s)")}, "right": {form("ti", types.Text, "right(%s, %s)")},
	"starts_with": {form("tt", types.Bool, "starts_with(%s, %s)")}, "strpos": {position}, "position": {position},
	"substring": substring, "substr": substring, "split_part": {{3, splitPart}}, "concat": {{-1, concatAll}},
	// numbers
	"abs": {{1, absolute}}, "round": rounding("round"), "trunc": rounding("trunc"), "ceil": {{1, ceilOrFloor("ceil")}},
	"ceiling": {{1, ceilOrFloor("ceil")}}, "floor": {{1, ceilOrFloor("floor")}}, "mod": {{2, modulo}}, "power": {{2, floats("pow")}},
	"pow": {{2, floats("pow")}}, "sqrt": {{1, floats("sqrt")}}, "exp": {{1, floats("exp")}}, "ln": {{1, floats("ln")}},
	"sign": {{1, sign}}, "float8": castTo(types.Float8), "int4": castTo(types.Int4), "int8": castTo(types.Int8),
	"numeric": castTo(types.Numeric),
	// time
	"isfinite":   {{1, isFinite}},
	"date_trunc": {{2, dateTrunc}}, "extract": {{2, extract}}, "date_part": {{2, datePart}}, "timezone": {{2, timezone}},
	"date": castTo(types.Date), "to_timestamp": {{1, toTimestamp}}, "to_char": {{2, toChar}},
}

var (
	length   = orBytes(types.Int4, "CAST(octet_length(%s) AS INTEGER)", form("t", types.Int4, "CAST(length(%s) AS INTEGER)"))
	position = form("tt", types.Int4, "CASE WHEN %[2]s = '' AND %[1]s IS NOT NULL THEN CAST(1 AS INTEGER) "+
		"ELSE CAST(strpos(%[1]s, %[2]s) AS INTEGER) END")
	// substring always counts from the left; positions before the first are empty.
	substring = []function{
		form("tn", types.Text, "CASE WHEN %[2]s IS NOT NULL THEN substr(%[1]s, greatest(%[2]s, 1)) END"),
		form("tni", types.Text, "CASE WHEN %[3]s < 0 THEN "+fail("22011", "negative substring length not allowed")+
			" WHEN %[2]s IS NOT NULL AND %[3]s IS NOT NULL THEN "+
			"substr(%[1]s, greatest(%[2]s, 1), greatest(CAST(%[2]s AS BIGINT) + %[3]s - greatest(%[2]s, 1), 0)) END")}
)

// form builds a function from a DuckDB SQL template. Each letter describes an argument: t is text, c case-mapped text,
// b text whose bytes matter, p the same with padding, i an integer, and n a value that already has an integer type.
func form(letters string, result uint32, text string) function {
	return function{len(letters), func(c *converter, args []value, at int32) value {
		given := make([]any, len(args))
		for i, a := range args {
			given[i] = c.argument(a, letters[i], at)
		}
		return of(result, fmt.Sprintf(text, given...))
	}}
}

// orBytes adds a bytea overload, with its own template, to a text function.
func orBytes(result uint32, bytes string, text function) function {
	return function{1, func(c *converter, args []value, at int32) value {
		if v := args[0]; v.oid == types.Bytea && !v.opaque {
			return of(result, fmt.Sprintf(bytes, v.sql))
		}
		return text.call(c, args, at)
	}}
}

const noForm = "this form of the function is not supported by the shadow"

func (c *converter) argument(v value, letter byte, at int32) string {
	switch letter {
	case 'n', 'i':
		refuseIf(letter == 'n' && !isInt(v.oid), at, noForm)
		return c.as(v, types.Int4).sql
	case 'c':
		checkCaseMapping(at, v)
	case 'b', 'p':
		refuseIf(c.collation.Recoded, at, "the bytes of text are not the primary's in the shadow, which keeps it in UTF-8")
		if letter == 'p' {
			v = padded(v)
		}
	}
	return c.textual(v)
}

// trim removes only spaces by default.
func trim(f string) []function {
	return []function{form("t", types.Text, f+"_spaces(%s)"), form("tt", types.Text, f+"(%s, %s)")}
}

func castTo(oid uint32) []function {
	return []function{{1, func(c *converter, args []value, _ int32) value { return c.explicit(args[0], oid) }}}
}

func (e *expressions) call(s *scope, n *pg.FuncCall) value {
	schema, name := qualified(n.Funcname)
	forms, known := functions[name]
	agg, aggregates := aggregates[name]
	switch {
	case schema != "":
		unsupported(n.Location, "function %s.%s", schema, name)
	case e.convert.in.Own[name]:
		unsupported(n.Location, "the primary's own function %s", name)
	case n.FuncVariadic:
		unsupported(n.Location, "VARIADIC")
	case aggregates:
		all, own := len(e.named), s.references
		v := e.aggregate(s, n, name, agg)
		unsupportedIf(n.Over == nil && *s.correlated && len(e.named) > all && s.references == own, n.Location,
			"an aggregate of nothing but an outer query's columns")
		return v
	case n.Over != nil:
		return e.windowCall(s, n, name)
	case !known:
		unsupported(n.Location, "function %s", name)
	}

	i := slices.IndexFunc(forms, func(f function) bool { return f.args == len(n.Args) || f.args < 0 })
	refuseIf(i < 0, n.Location, noForm)
	args := e.list(s, n.Args)
	for i, a := range args {
		if args[i] = parseNumericText(a); args[i].opaque {
			refuse(n.Location, "values of this type cannot be computed with in the shadow")
		}
	}
	oneCollation(args...)
	return once(func(a []value) value { return forms[i].call(e.convert, a, n.Location) }, args...)
}

func splitPart(c *converter, args []value, at int32) value {
	n := c.constInt(args[2], "the field number")
	if n == 0 {
		raise("22023", "field position must not be zero")
	}
	d := args[1].text("the delimiter")
	unsupportedIf(d == "", at, "an empty delimiter")
	// DuckDB's split_part is a macro that repeats its argument unseen, which would double the plan with each nested
	// call.
	return of(types.Text, fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN coalesce(string_split(%[1]s, %s)[%d], '') END",
		c.textual(args[0]), quote.Standard(d), n))
}

// constInt returns an argument that must be a constant integer.
func (c *converter) constInt(v value, what string) int {
	n, err := strconv.Atoi(strings.Trim(v.literal(), "'"))
	if c.constants.pending() && v.konst && err != nil {
		return 1
	}
	refuseIf(!v.konst || !isInt(v.oid) || err != nil, v.at, "%s must be a constant in the shadow", what)
	return n
}

// maxPad limits the padded length, because DuckDB cannot be interrupted while it pads.
const maxPad = 10000

func pad(f string) []function {
	padded := func(c *converter, args []value, at int32) value {
		fill := " "
		if len(args) == 3 {
			if fill = args[2].text("the padding"); fill == "" {
				unsupported(at, "empty padding")
			}
		}
		n := c.constInt(args[1], "the length")
		unsupportedIf(n > maxPad, at, "a length above %d", maxPad)
		return of(types.Text, call(f, c.textual(args[0]), strconv.Itoa(max(n, 0)), quote.Standard(fill)))
	}
	return []function{{2, padded}, {3, padded}}
}

// concatAll skips NULL and converts other types to text.
func concatAll(c *converter, args []value, at int32) value {
	parts := make([]string, len(args))
	for i, a := range args {
		unsupportedIf(a.oid == types.Bool, at, "concat of boolean")
		parts[i] = c.text(padded(a.orText()))
	}
	return of(types.Text, call("concat", parts...))
}

func absolute(_ *converter, args []value, at int32) value {
	v := args[0]
	switch {
	case v.dyn:
		return dynamic(let(v.sql, "CASE WHEN x.v IS NOT NULL THEN {s: x.s, v: abs(x.v)} END"))
	case !isNumber(v.oid):
		unsupported(at, "this form of abs")
	}
	v.sql = cast("abs("+v.sql+")", v.duck())
	return v
}

// rounding translates round and trunc with a constant number of digits.
func rounding(name string) []function {
	do := func(c *converter, args []value, at int32) value {
		v, digits := args[0], 0
		if len(args) == 2 {
			digits = c.constInt(args[1], "the number of digits")
		}
		switch {
		case len(args) == 1 && (isFloat(v.oid) || isInt(v.oid)):
			// round_even is unreliable for halves above 2^50, and all doubles from 2^52 are integers. A cast would lose
			// the sign of 0.
			text := "CASE WHEN abs(%[1]s) < 1e9 THEN round_even(%[1]s, 0) " +
				"WHEN abs(%[1]s) < 4503599627370496 THEN CAST(CAST(%[1]s AS BIGINT) AS DOUBLE) ELSE %[1]s END"
			if name == "trunc" { // keeps the sign of 0
				text = "CASE WHEN %[1]s < 0 THEN ceil(%[1]s) ELSE floor(%[1]s) END"
			}
			return of(types.Float8, fmt.Sprintf(text, toNumber(v, types.Float8).sql))
		case v.oid != types.Numeric && !isInt(v.oid):
			unsupported(at, "%s of this type", name)
		}
		return round(v, digits, name == "trunc")
	}
	return []function{{1, do}, {2, do}}
}

// ceilOrFloor translates ceil and floor.
func ceilOrFloor(f string) func(*converter, []value, int32) value {
	return func(_ *converter, args []value, at int32) value {
		v := args[0].amount()
		switch {
		case isFloat(v.oid), isInt(v.oid):
			return of(types.Float8, call(f, toNumber(v, types.Float8).sql))
		case v.oid != types.Numeric:
			unsupported(at, "%s of this type", f)
		case v.dyn:
			return rounded(f, v, 0)
		}
		return inDecimal(call(f, v.sql), v.p-v.s+1, 0)
	}
}

func modulo(c *converter, args []value, at int32) value {
	unsupportedIf(!isNumber(args[0].oid) || !isNumber(args[1].oid), at, "this form of mod")
	return c.numerics.number("%", args[0], args[1], at)
}

// floats translates float8 functions. It rejects the numeric overloads, which have their own precision and which
// PostgreSQL picks if an argument is numeric and none is a float.
func floats(f string) func(*converter, []value, int32) value {
	return func(_ *converter, args []value, at int32) value {
		given := make([]string, len(args))
		float := slices.ContainsFunc(args, func(a value) bool { return isFloat(a.oid) })
		for i, a := range args {
			unsupportedIf(!isNumber(a.oid) || a.oid == types.Numeric && !float, at, "%s of numeric", f)
			given[i] = toNumber(a, types.Float8).sql
		}
		if f == "exp" || f == "pow" {
			return of(types.Float8, checkFloatRange(f, given))
		}
		return of(types.Float8, call(f, given...))
	}
}

// checkFloatRange raises an error if finite arguments give a non-finite result or an underflow to 0, as PostgreSQL may.
func checkFloatRange(f string, args []string) string {
	finite := make([]string, len(args))
	for i, a := range args {
		finite[i] = "isfinite(" + a + ")"
	}
	zero := "x.r = 0"
	if f == "pow" {
		zero += " AND x.a <> 0"
	}
	return let("{r: "+call(f, args...)+", a: "+args[0]+", f: "+strings.Join(finite, " AND ")+"}",
		"CASE WHEN x.f AND (NOT isfinite(x.r) OR "+zero+") THEN "+fail("22003", "value out of range")+" ELSE x.r END")
}

func sign(_ *converter, args []value, at int32) value {
	v := args[0]
	switch {
	case v.dyn || !isNumber(v.oid):
		unsupported(at, "sign of this value")
	case v.oid == types.Numeric:
		return inDecimal("sign("+v.sql+")", 1, 0)
	}
	return of(types.Float8, cast("sign("+toNumber(v, types.Float8).sql+")", "DOUBLE"))
}
