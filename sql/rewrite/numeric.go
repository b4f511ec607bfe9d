package rewrite

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"foreshadow/sql/types"
)

// PostgreSQL's numeric keeps a display scale with every value. As long as the scale follows from the types it is a
// DECIMAL; division, averages and casts from float choose it from the operands (select_div_scale in numeric.c), and
// give a struct of the unscaled number v and its scale s. The formulas bind their operands once, through a one-element
// list and a lambda, as nested text would double with each level. Numbers beyond 38 digits raise an error rather than
// lose a digit.

// let prints body with x bound to the value of in.
func let(in, body string) string { return "list_transform([" + in + "], lambda x: " + body + ")[1]" }

// pow10 prints 10^n as a HUGEINT; n may be an expression.
func pow10(n string) string { return "CAST(rpad('1', CAST(" + n + " AS INTEGER) + 1, '0') AS HUGEINT)" }

// roundDiv prints n / d as whole numbers, rounded half away from zero. Both are plain names.
func roundDiv(n, d string) string {
	return fmt.Sprintf("(%s // %s + CASE WHEN abs(%s %% %s) >= abs(%s) - abs(%s %% %s) THEN CASE "+
		"WHEN (%s < 0) = (%s < 0) THEN 1 ELSE -1 END ELSE 0 END)",
		n, d, n, d, d, n, d, n, d)
}

// numbered reads a numeric without a precision, which the shadow keeps as text, into the struct. What is no number of
// 38 digits is an error of DuckDB's.
func numbered(v value) value {
	if v.oid != types.Numeric || !v.opaque || v.kept {
		return v
	}
	parse := func(x string) string {
		return fmt.Sprintf("CASE WHEN %[1]s IS NOT NULL THEN {v: CAST(replace(%[1]s, '.', '') AS HUGEINT), s: CAST(CASE "+
			"WHEN contains(%[1]s, '.') THEN strlen(%[1]s) - strpos(%[1]s, '.') ELSE 0 END AS INTEGER)} END", x)
	}
	n := dynamic("(" + parse(v.sql) + ")")
	if strings.ContainsAny(v.sql, "( ") {
		n = dynamic(let(v.sql, parse("x")))
	}
	n.at, n.konst = v.at, v.konst
	return n
}

// dyn turns any exact number into the struct.
func dyn(v value) string {
	v = toNumeric(numbered(v))
	if v.dyn {
		return v.sql
	}
	return fmt.Sprintf("(CASE WHEN %s IS NOT NULL THEN {v: %s, s: %d} END)", v.sql, units(v.sql, v.s), v.s)
}

// units is a DECIMAL as a whole number of units of its scale.
func units(sql string, scale int) string {
	if scale > 0 {
		sql = fmt.Sprintf("%s * CAST(1%s AS DECIMAL(%d,0))", sql, strings.Repeat("0", scale), scale+1)
	}
	return cast(sql, "HUGEINT")
}

// inDecimal casts to a DECIMAL.
func inDecimal(sql string, p, s int) value {
	v := fixed("", p, s)
	v.sql = cast(sql, v.duck())
	return v
}

// toNumeric widens an integer; numerics stay.
func toNumeric(v value) value {
	digits := map[uint32]int{types.Int2: 5, types.Int4: 10, types.Int8: 19}[v.oid]
	if digits == 0 {
		return v
	}
	if l := v.literal(); l != "" {
		return fixed("", digits, 0).from(l)
	}
	return inDecimal(v.sql, digits, 0)
}

// wider orders the number types as PostgreSQL's implicit casts do.
func wider(a, b uint32) uint32 {
	order := []uint32{types.Int2, types.Int4, types.Int8, types.Numeric, types.Float4, types.Float8}
	if slices.Index(order, a) > slices.Index(order, b) {
		return a
	}
	return b
}

// toNumber casts between the types of numbers, with PostgreSQL's rounding and errors.
func toNumber(v value, oid uint32) value {
	out := value{oid: oid, konst: v.konst, at: v.at}
	duck := types.Of(oid, -1).DuckDB
	switch {
	case v.oid == oid:
		return v
	case oid == types.Numeric && isInt(v.oid):
		return toNumeric(v)
	case oid == types.Numeric:
		return fromFloat(v)
	case oid == types.Float4 && !isInt(v.oid):
		out.sql = let("{d: "+float(v, "DOUBLE")+", f: TRY_CAST("+float(v, "DOUBLE")+" AS FLOAT)}",
			"CASE WHEN x.d IS NOT NULL AND (x.f IS NULL OR isinf(x.f) AND NOT isinf(x.d) OR x.f = 0 AND x.d <> 0) THEN "+
				fail("22003", "value out of range")+" ELSE x.f END")
	case isFloat(oid):
		out.sql = float(v, duck)
	case v.oid == types.Numeric:
		out.sql = cast(round(v, 0, false).sql, duck)
	case isInt(v.oid) && types.Of(oid, -1).Size < types.Of(v.oid, -1).Size:
		out.sql = narrowed(v.sql, oid)
	case isInt(v.oid) && v.literal() != "":
		return out.from(v.literal())
	default:
		out.sql = cast(v.sql, duck)
	}
	return out
}

// narrowed casts a whole number to a smaller type, with a look at its range: of a comparison with a plain cast DuckDB
// leaves the cast out, and the error with it.
func narrowed(text string, oid uint32) string {
	ty := types.Of(oid, -1)
	most := int64(1)<<(8*ty.Size-1) - 1
	body := func(x string) string {
		return fmt.Sprintf("CASE WHEN %[1]s BETWEEN %[2]d AND %[3]d THEN CAST(%[1]s AS %[4]s) WHEN %[1]s IS NOT NULL "+
			"THEN %[5]s END", x, -most-1, most, ty.DuckDB, fail("22003", ty.Name+" out of range"))
	}
	if strings.ContainsAny(text, "( ") {
		return let(text, body("x"))
	}
	return "(" + body(text) + ")"
}

// number is arithmetic by PostgreSQL's types: the wider one, with its overflow and division by zero.
func number(op string, l, r value, at int32) value {
	refuseIf(!strings.Contains("+-*/%", op), at, "operator %s is not supported by the shadow", op)
	oid := wider(l.oid, r.oid)
	if isFloat(oid) && l.oid != r.oid {
		oid = types.Float8
	}
	if oid == types.Numeric {
		if op == "/" {
			return divide(l, r)
		}
		return arithmetic(op, l, r)
	}
	l, r = toNumber(l, oid), toNumber(r, oid)
	switch {
	case isFloat(oid) && op == "%":
		refuse(at, "operator %% of floats is not supported by the shadow")
	case isFloat(oid):
		return of(oid, floatOperator(op, l, r))
	case op == "/" || op == "%":
		word := map[string]string{"/": "//", "%": "%"}[op]
		return of(oid, fmt.Sprintf("(CASE WHEN %s = 0 THEN %s ELSE %s %s %s END)", r.sql,
			cast(fail("22012", "division by zero"), l.duck()), l.sql, word, r.sql))
	}
	out := of(oid, "("+apart(l)+" "+op+" "+apart(r)+")")
	negative := func(v value) bool { return v.konst && strings.Contains(v.sql, "-") }
	if op == "*" && (negative(l) || negative(r)) { // DuckDB 1.5.6 takes a * -1 > -2147483648 for false
		out.sql = hidden(out.sql)
	}
	out.shifted = l.konst || r.konst
	return out
}

// apart keeps DuckDB from making one constant of two, as in (a + 32767) - 3, whose overflow would be lost.
func apart(v value) string {
	if !v.shifted {
		return v.sql
	}
	wider := map[uint32]string{types.Int2: "INTEGER", types.Int4: "BIGINT", types.Int8: "HUGEINT"}[v.oid]
	return cast(cast(v.sql, wider), v.duck())
}

// floatOperator raises PostgreSQL's errors where IEEE arithmetic would go on with infinities.
func floatOperator(op string, l, r value) string {
	text, lost := "("+l.sql+" "+op+" "+r.sql+")", "FALSE"
	switch op {
	case "*":
		lost = l.sql + " <> 0 AND " + r.sql + " <> 0"
	case "/":
		lost = l.sql + " <> 0 AND NOT isinf(" + r.sql + ")"
		text = fmt.Sprintf("(CASE WHEN %s = 0 AND NOT isnan(%s) THEN %s ELSE %s / %s END)", r.sql, l.sql,
			cast(fail("22012", "division by zero"), l.duck()), l.sql, r.sql)
	}
	return let("{r: "+text+", i: isinf("+l.sql+") OR isinf("+r.sql+"), l: "+lost+"}",
		"CASE WHEN isinf(x.r) AND NOT x.i THEN "+fail("22003", "value out of range: overflow")+
			" WHEN x.r = 0 AND x.l THEN "+fail("22003", "value out of range: underflow")+" ELSE x.r END")
}

// divide is PostgreSQL's numeric division: at least 16 significant digits, never fewer than either operand shows.
func divide(l, r value) value {
	wa, fa := weigh("x.a.v", "x.ta", "x.a.s")
	wb, fb := weigh("x.b.v", "x.tb", "x.b.s")
	texts := let("{a: "+dyn(l)+", b: "+dyn(r)+"}",
		"{a: x.a, b: x.b, ta: CAST(abs(x.a.v) AS VARCHAR), tb: CAST(abs(x.b.v) AS VARCHAR)}")
	weights := let(texts, fmt.Sprintf("{a: x.a, b: x.b, q: %s - %s - CASE WHEN %s <= %s THEN 1 ELSE 0 END}",
		wa, wb, fa, fb))
	scale := let(weights, "{a: x.a, b: x.b, r: greatest(16 - 4 * x.q, x.a.s, x.b.s, 0)}")
	scaled := let(scale, "{n: x.a.v * "+pow10("x.r + x.b.s - x.a.s")+", d: x.b.v, r: x.r}")
	return dynamic(let(scaled, fmt.Sprintf("CASE WHEN x.n IS NULL OR x.d IS NULL THEN NULL WHEN x.d = 0 THEN %s "+
		"ELSE {v: %s, s: x.r} END",
		fail("22012", "division by zero"), roundDiv("x.n", "x.d"))))
}

// weigh prints the weight and the leading digit of a number in base 10000, from its unscaled value, its text and its
// scale.
func weigh(v, text, s string) (weight, first string) {
	e := fmt.Sprintf("(length(%s) - %s - 1)", text, s)
	w := fmt.Sprintf("CAST(floor(%s / 4) AS INTEGER)", e)
	n := fmt.Sprintf("CAST(%s - 4 * %s + 1 AS INTEGER)", e, w)
	return fmt.Sprintf("CASE WHEN %s = 0 THEN 0 ELSE %s END", v, w),
		fmt.Sprintf("CASE WHEN %s = 0 THEN 0 ELSE CAST(rpad(substr(%s, 1, %s), %s, '0') AS INTEGER) END", v, text, n, n)
}

// arithmetic adds, subtracts and multiplies numerics.
func arithmetic(op string, l, r value) value {
	l, r = toNumeric(l), toNumeric(r)
	if !l.dyn && !r.dyn {
		text := "(" + l.sql + " " + op + " " + r.sql + ")"
		if op == "*" {
			refuseIf(l.s+r.s > 38, l.at, "this product has more digits than the shadow can hold")
			return fixed(text, l.p+r.p, l.s+r.s)
		}
		s := max(l.s, r.s)
		if op == "%" { // DuckDB takes wide decimals for floats there
			l, r = inDecimal(l.sql, l.p-l.s+s, s), inDecimal(r.sql, r.p-r.s+s, s)
			in := "{a: " + units(l.sql, s) + ", b: " + units(r.sql, s) + "}"
			rest := let(in, "CASE WHEN x.b = 0 THEN "+fail("22012", "division by zero")+" ELSE x.a % x.b END")
			return unscale(rest, s)
		}
		return fixed(text, max(l.p-l.s, r.p-r.s)+s+1, s)
	}
	in := "{a: " + dyn(l) + ", b: " + dyn(r) + "}"
	known := "CASE WHEN x.a IS NOT NULL AND x.b IS NOT NULL THEN "
	switch op {
	case "*":
		return dynamic(let(in, known+"{v: x.a.v * x.b.v, s: x.a.s + x.b.s} END"))
	case "+", "-":
		s := "greatest(x.a.s, x.b.s)"
		return dynamic(let(in, known+fmt.Sprintf("{v: x.a.v * %s %s x.b.v * %s, s: %s} END", pow10(s+" - x.a.s"), op,
			pow10(s+" - x.b.s"), s)))
	}
	return refuse(l.at, "operator %s of numerics of varying scale is not supported by the shadow", op)
}

// sameDecimal casts two numerics of known scales to the larger one.
func sameDecimal(l, r value) (value, value) {
	p, s := max(l.p-l.s, r.p-r.s)+max(l.s, r.s), max(l.s, r.s)
	return inDecimal(l.sql, p, s), inDecimal(r.sql, p, s)
}

// round rounds half away from zero, or truncates, to a scale that is known.
func round(v value, scale int, truncate bool) value {
	refuseIf(scale < 0 || scale > 37, v.at, "rounding to this many digits is not supported by the shadow")
	v = toNumeric(v)
	switch {
	case v.dyn:
	case scale >= v.s:
		return inDecimal(v.sql, v.p+scale-v.s, scale)
	case truncate:
		v = dynamic(dyn(v))
	default:
		return inDecimal(v.sql, v.p-v.s+scale+1, scale)
	}
	n := strconv.Itoa(scale)
	div := roundDiv("x.v", "x.d")
	if truncate {
		div = "x.v // x.d"
	}
	parts := let(v.sql, "{v: x.v, s: x.s, d: "+pow10("greatest(x.s - "+n+", 0)")+"}")
	return unscale(let(parts, fmt.Sprintf("CASE WHEN x.s > %s THEN %s ELSE x.v * %s END", n, div,
		pow10("greatest("+n+" - x.s, 0)"))), scale)
}

// unscale turns an unscaled number into a DECIMAL of a known scale.
func unscale(v string, scale int) value {
	v = cast(v, "DECIMAL(38,0)")
	if scale == 0 {
		return fixed(v, 38, 0)
	}
	return fixed(fmt.Sprintf("(%s * CAST('0.%s1' AS DECIMAL(%d,%d)))", v, strings.Repeat("0", scale-1), scale+1,
		scale), 38, scale)
}

// dynText is the text PostgreSQL shows for a numeric of varying scale.
func dynText(v string) string {
	digits := let(v, "{v: x.v, s: x.s, t: CAST(abs(x.v) AS VARCHAR)}")
	padded := let(digits, "{v: x.v, s: x.s, t: lpad(x.t, greatest(x.s + 1, CAST(length(x.t) AS INTEGER)), '0')}")
	return let(padded, "CASE WHEN x.v < 0 THEN '-' ELSE '' END || CASE WHEN x.s = 0 THEN x.t "+
		"ELSE left(x.t, -x.s) || '.' || right(x.t, x.s) END")
}

// dynKey is what numerics of varying scale are compared by: the whole part, and the fraction as 37 digits.
func dynKey(v string) string {
	one := let(v, "{v: x.v, s: x.s, d: "+pow10("x.s")+"}")
	return let(one, "CASE WHEN x.v IS NOT NULL THEN {w: x.v // x.d, f: (x.v % x.d) * "+pow10("37 - x.s")+"} END")
}

// dynOrder compares two numerics of varying scale by <, <=, > or >=: as doubles, unless these are as good as equal.
func dynOrder(op, a, b string) string {
	exact := let("{a: "+dynKey("x.a")+", b: "+dynKey("x.b")+"}", "CASE WHEN x.a IS NOT NULL AND x.b IS NOT NULL THEN "+
		"x.a.w "+op[:1]+" x.b.w OR x.a.w = x.b.w AND x.a.f "+op+" x.b.f END")
	near := let("{a: "+a+", b: "+b+"}", "{a: x.a, b: x.b, p: CAST(x.a.v AS DOUBLE) / pow(10, x.a.s), "+
		"q: CAST(x.b.v AS DOUBLE) / pow(10, x.b.s)}")
	return let(near, "CASE WHEN greatest(x.a.s, x.b.s) <= 300 AND abs(x.p - x.q) > 1e-9 * greatest(abs(x.p), abs(x.q)) THEN x.p "+op[:1]+" x.q ELSE "+
		exact+" END")
}

// float turns an exact number into a double, correctly rounded.
func float(v value, duck string) string {
	switch {
	case v.dyn:
		return cast(dynText(v.sql), duck)
	case v.oid == types.Numeric && v.p > 15:
		return cast(cast(v.sql, "VARCHAR"), duck)
	}
	return cast(v.sql, duck)
}

// fromFloat is PostgreSQL's cast of a float to numeric: fifteen significant digits, six for real.
func fromFloat(v value) value {
	digits := "15"
	if v.oid == types.Float4 {
		digits = "6"
	}
	text := let(cast(v.sql, "DOUBLE"), "CASE WHEN isfinite(x) THEN printf('%."+digits+"g', x) WHEN x IS NOT NULL THEN "+
		fail("0A000", "NaN and infinity as numeric are not supported by the shadow")+" END")
	parts := let(text, "{m: split_part(x, 'e', 1), e: coalesce(TRY_CAST(split_part(x, 'e', 2) AS INTEGER), 0)}")
	whole := let(parts, "{m: x.m, e: x.e - length(split_part(x.m, '.', 2))}")
	return dynamic(let(whole, "CASE WHEN x.m IS NOT NULL THEN {v: CAST(replace(x.m, '.', '') AS HUGEINT) * "+
		pow10("greatest(x.e, 0)")+", s: CAST(greatest(-x.e, 0) AS INTEGER)} END"))
}
