package rewrite

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"foreshadow/sql/types"
)

// PostgreSQL's numeric stores a display scale with every value. If the scale follows from the types, the translation
// uses DECIMAL. Division, averages and casts from float have a data-dependent scale, and yield a struct of the scale s
// and the unscaled value v. The shadow's numeric_* functions accept structs, DECIMALs and texts. Numbers with more than
// 38 digits raise an error instead of losing precision.

// let prints body with x bound to in. Repeating in would double the text at each nesting level.
func let(in, body string) string { return "list_transform([" + in + "], lambda x: " + body + ")[1]" }

// numeric prints a call of a shadow function that returns the struct. It must be inside guarded or an aggregate.
func numeric(f string, args ...string) string { return call("numeric_"+f, args...) }

// guarded wraps an expression in list_extract, which DuckDB knows can fail (unlike [1]). Otherwise DuckDB would move a
// shadow function ahead of the conditions that guard it.
func guarded(sql string) string { return call("list_extract", "["+sql+"]", "1") }

// computed returns the result of a shadow function. Other such functions use it without a separate guard.
func computed(f string, args ...string) value {
	v := dynamic(guarded(numeric(f, args...)))
	v.origin = origin{sql: v.sql, operand: numeric(f, args...)}
	return v
}

// numericText returns PostgreSQL's text of a numeric. For a DECIMAL without integer digits, DuckDB's cast omits the
// leading 0 and garbles any integer digits that a sum produces.
func numericText(v value) string {
	if v.dyn || v.p == v.s || v.s == narrowDigits {
		return call("numeric_text", v.sql)
	}
	return cast(v.sql, "VARCHAR")
}

// parseNumericText converts an unconstrained numeric, which the shadow stores as text, to the struct.
func parseNumericText(v value) value {
	if v.oid != types.Numeric || !v.opaque || v.kept {
		return v
	}
	return varying(v)
}

// varying converts any exact number to the struct.
func varying(v value) value {
	if v.dyn {
		return v
	}
	n := computed("of", v.operand())
	n.at, n.konst, n.origin.operand = v.at, v.konst, v.operand()
	return n
}

func inDecimal(sql string, p, s int) value {
	v := fixed("", p, s)
	v.sql = cast(sql, v.duck())
	return v
}

// toNumeric widens an integer to numeric.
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

// wider returns the higher type in PostgreSQL's order of implicit numeric casts.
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
	case isFloat(v.oid) && oid != types.Int8: // DuckDB checks the range before it rounds, so 32767.75 would wrap around
		out.sql = narrowed(cast(v.sql, "BIGINT"), oid)
	case isInt(v.oid) && types.Of(oid, -1).Size < types.Of(v.oid, -1).Size:
		out.sql = narrowed(v.sql, oid)
	case isInt(v.oid) && v.literal() != "":
		return out.from(v.literal())
	default:
		out.sql = cast(v.sql, duck)
	}
	return out
}

// narrowed casts an integer to a smaller type with an explicit range check. In a comparison, DuckDB would optimize away
// a plain cast and its error.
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

// numerics translates arithmetic, and tracks whether it relies on narrow decimals.
type numerics struct {
	mayNarrow bool // see Plan.Narrow
	narrowed  bool
}

// number translates arithmetic in the wider operand type, with PostgreSQL's overflow and division errors.
func (c *numerics) number(op string, l, r value, at int32) value {
	unsupportedIf(!strings.Contains("+-*/%", op), at, "operator %s", op)
	oid := wider(l.oid, r.oid)
	if isFloat(oid) && l.oid != r.oid {
		oid = types.Float8
	}
	if oid == types.Numeric {
		if op == "/" {
			return divide(l, r)
		}
		return c.arithmetic(op, l, r)
	}

	l, r = toNumber(l, oid), toNumber(r, oid)
	switch {
	case isFloat(oid) && op == "%":
		unsupported(at, "operator %% of floats")
	case isFloat(oid):
		return of(oid, floatOperator(op, l, r))
	case op == "/" || op == "%":
		word := map[string]string{"/": "//", "%": "%"}[op]
		return of(oid, fmt.Sprintf("(CASE WHEN %s = 0 THEN %s ELSE %s %s %s END)", r.sql,
			cast(fail("22012", "division by zero"), l.duck()), l.sql, word, r.sql))
	}

	out := of(oid, "("+preventConstantMerge(l)+" "+op+" "+preventConstantMerge(r)+")")
	negative := func(v value) bool { return v.konst && strings.Contains(v.sql, "-") }
	if op == "*" && (negative(l) || negative(r)) { // DuckDB 1.5.6 folds a * -1 > -2147483648 to false
		out.sql = hideFromOptimizer(out.sql)
	}
	out.shifted = l.konst || r.konst
	return out
}

// preventConstantMerge keeps DuckDB from merging two constants, as in (a + 32767) - 3, which would hide the overflow.
func preventConstantMerge(v value) string {
	if !v.shifted {
		return v.sql
	}
	wider := map[uint32]string{types.Int2: "INTEGER", types.Int4: "BIGINT", types.Int8: "HUGEINT"}[v.oid]
	return cast(cast(v.sql, wider), v.duck())
}

// floatOperator raises PostgreSQL's errors where IEEE arithmetic would overflow, underflow or divide by zero.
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

func divide(l, r value) value { return computed("div", l.operand(), r.operand()) }

// arithmetic adds, subtracts and multiplies numerics.
func (c *numerics) arithmetic(op string, l, r value) value {
	l, r = toNumeric(l), toNumeric(r)
	if !l.dyn && !r.dyn {
		return c.decimals(op, l, r)
	}
	unsupportedIf(op == "%", l.at, "operator %s of numerics of varying scale", op)
	f, scales := map[string]string{"+": "add", "-": "sub", "*": "mul"}[op], "greatest(%s, %s)"
	if op == "*" {
		scales = "(%s + %s)"
	}
	out := computed(f, l.operand(), r.operand())
	a, aScale, aSplit := l.split()
	b, bScale, bSplit := r.split()
	if !aSplit || !bSplit || a.p+b.p >= 38 {
		return out
	}
	return out.withOrigin(c.decimals(op, a, b), fmt.Sprintf(scales, aScale, bScale))
}

// narrowDigits is the precision of an eight-byte DECIMAL. DuckDB keeps operations on two such values at that width,
// where they can overflow; wider operations take nine times as long.
const narrowDigits = 18

// narrow reports whether the plan may use faster arithmetic that can overflow, and records its use.
func (c *numerics) narrow() bool {
	c.narrowed = c.narrowed || c.mayNarrow
	return c.mayNarrow
}

// decimals translates arithmetic on numerics with known scales.
func (c *numerics) decimals(op string, l, r value) value {
	s := max(l.s, r.s)
	p := max(l.p-l.s, r.p-r.s) + s + 1
	switch op {
	case "*":
		refuseIf(l.s+r.s > 38, l.at, "this product has more digits than the shadow can hold")
		p, s = l.p+r.p, l.s+r.s
	case "%": // DuckDB's % treats wide decimals as floats
		in := "{a: " + guarded(units(l, s)) + ", b: " + guarded(units(r, s)) + "}"
		rest := let(in, "CASE WHEN x.b = 0 THEN "+fail("22012", "division by zero")+" ELSE x.a % x.b END")
		return unscale(rest, s)
	}
	if p > narrowDigits && max(l.p, r.p) <= narrowDigits && !c.narrow() {
		l = inDecimal(l.sql, narrowDigits+1, l.s)
	}
	return fixed("("+l.sql+" "+op+" "+r.sql+")", p, s)
}

// sameDecimal casts two numerics of known scales to the larger one.
func sameDecimal(l, r value) (value, value) {
	p, s := max(l.p-l.s, r.p-r.s)+max(l.s, r.s), max(l.s, r.s)
	return inDecimal(l.sql, p, s), inDecimal(r.sql, p, s)
}

// round rounds half away from zero, or truncates, to a fixed scale.
func round(v value, scale int, truncate bool) value {
	unsupportedIf(scale < 0 || scale > 37, v.at, "rounding to this many digits")
	v = toNumeric(v.amount())
	switch {
	case !v.dyn && scale >= v.s:
		return inDecimal(v.sql, v.p+scale-v.s, scale)
	case truncate:
		return rounded("trunc", v, scale)
	case v.dyn:
		return rounded("round", v, scale)
	}
	return inDecimal(v.sql, v.p-v.s+scale+1, scale)
}

// rounded converts an exact number to a scale using the shadow function f.
func rounded(f string, v value, scale int) value {
	return unscale(guarded(numeric(f, v.operand(), strconv.Itoa(scale))+".v"), scale)
}

// units returns an exact number's unscaled value at a scale. Losing a digit is an error. It is not guarded.
func units(v value, scale int) string {
	return numeric("exact", v.operand(), strconv.Itoa(scale)) + ".v"
}

// unscale turns an unscaled number into a DECIMAL of a known scale.
func unscale(v string, scale int) value {
	v = cast(v, "DECIMAL(38,0)")
	if scale == 0 {
		return fixed(v, 38, 0)
	}
	return fixed("("+v+" * "+unit(scale)+")", 38, scale)
}

// unit prints 10^-scale.
func unit(scale int) string {
	return cast("'0."+strings.Repeat("0", scale-1)+"1'", decimal(scale+1, scale))
}

// float turns an exact number into a double, correctly rounded.
func float(v value, duck string) string {
	if v = v.amount(); v.dyn || v.oid == types.Numeric && v.p > 15 {
		return cast(numericText(v), duck)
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
	plain := let(parts, "{s: CAST(length(split_part(x.m, '.', 2)) - x.e AS INTEGER), v: CAST(replace(x.m, '.', '') AS HUGEINT)}")
	return dynamic(let(plain, "CASE WHEN x.v IS NOT NULL THEN "+guarded(numeric("exact", "x", "greatest(x.s, 0)"))+" END"))
}
