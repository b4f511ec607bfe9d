package rewrite

import (
	"cmp"
	"strconv"

	"foreshadow/sql/types"
)

// origin records the operands from which a variable-scale numeric or an interval was built, because they are several
// times cheaper to compute with. For example, coalesce(amount, 0) is a struct only because its 0 has scale 0.
type origin struct {
	sql     string // the result's SQL; the origin is invalid once that changes
	number  *value // the value as a DECIMAL of its largest possible scale, or nil
	scale   string // SQL for the display scale of number
	operand string // an equivalent argument for the shadow's numeric functions
	micros  string // the timestamp difference that an interval was built from
}

// withOrigin records the DECIMAL and display scale of a struct.
func (v value) withOrigin(number value, scale string) value {
	v.origin = origin{sql: v.sql, number: &number, scale: scale, operand: v.validOrigin().operand}
	return v
}

// withDisplayScale builds the struct for a DECIMAL with a display scale that drops only zeros.
func withDisplayScale(number value, scale string) value {
	return computed("exact", number.sql, scale).withOrigin(number, scale)
}

// validOrigin returns the origin of v, which may be empty.
func (v value) validOrigin() origin {
	if v.origin.sql != v.sql {
		return origin{}
	}
	return v.origin
}

// split returns an exact number as a DECIMAL and its display scale, if possible.
func (v value) split() (number value, scale string, ok bool) {
	switch from := v.validOrigin(); {
	case from.number != nil:
		return *from.number, from.scale, true
	case v.dyn || v.opaque || v.untyped() || v.oid != types.Numeric && !isInt(v.oid):
		return v, "", false
	}
	v = toNumeric(v)
	return v, strconv.Itoa(v.s), true
}

// amount returns the cheapest form of v for uses that ignore the display scale.
func (v value) amount() value {
	number, _, ok := v.split()
	if !v.dyn || !ok {
		return v
	}
	number.konst, number.at = v.konst, v.at
	return number
}

// operand returns the cheapest form of an exact number that the shadow's numeric functions accept.
func (v value) operand() string { return cmp.Or(v.validOrigin().operand, toNumeric(v).sql) }

// picked sets the origin of out, which is a choice among values. number prints the choice among their numbers, and
// scale the choice among their scales.
func picked(out value, values []value, number func([]string) string, scale func(numbers, scales []string) string) value {
	if !out.dyn {
		return out
	}
	numbers, scales, widest := make([]string, len(values)), make([]string, len(values)), fixed("", 1, 0)
	for i, v := range values {
		numbers[i], scales[i] = "NULL", "0"
		if v.null {
			continue
		}
		n, shown, ok := v.split()
		if !ok {
			return out
		}
		numbers[i], scales[i] = n.sql, shown
		widest, _ = sameDecimal(widest, n)
	}

	if widest.p == 38 { // 38 digits may not be enough
		return out
	}
	for i := range numbers {
		numbers[i] = cast(numbers[i], widest.duck())
	}
	return out.withOrigin(fixed(number(numbers), widest.p, widest.s), scale(numbers, scales))
}

func firstScale(numbers, scales []string) string {
	return "CASE" + whens(numbers, " IS NOT NULL THEN ", scales) + " END"
}
