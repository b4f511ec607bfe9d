package rewrite

import (
	"cmp"
	"strconv"

	"foreshadow/sql/types"
)

// origin is what a numeric of varying scale, or an interval, was made of. Computing with these takes several times as long:
// coalesce(amount, 0) is a struct only because its 0 is shown without digits after the point.
type origin struct {
	sql     string // of what was made; a value that has got another text has no origin
	number  *value // the same number as a DECIMAL of the largest scale that it can have; nil if there is none
	scale   string // with which number is shown
	operand string // the DECIMAL or the text that it was read from
	micros  string // between the two times whose difference it is
}

// madeOf notes that a struct is a number that is shown with a scale.
func (v value) madeOf(number value, scale string) value {
	v.origin = origin{sql: v.sql, number: &number, scale: scale}
	return v
}

// shownWith is a DECIMAL that is shown with a scale, which loses no digit but zeros.
func shownWith(number value, scale string) value {
	return dynamic(numeric("exact", number.sql, scale)).madeOf(number, scale)
}

// made gives the origin of v, which may be empty.
func (v value) made() origin {
	if v.origin.sql != v.sql {
		return origin{}
	}
	return v.origin
}

// split gives an exact number as a DECIMAL and the scale with which it is shown, if it can be had so.
func (v value) split() (number value, scale string, ok bool) {
	switch from := v.made(); {
	case from.number != nil:
		return *from.number, from.scale, true
	case v.dyn || v.opaque || v.undecided() || v.oid != types.Numeric && !isInt(v.oid):
		return v, "", false
	}
	v = toNumeric(v)
	return v, strconv.Itoa(v.s), true
}

// amount is v for all that does not ask how it is shown.
func (v value) amount() value {
	number, _, ok := v.split()
	if !v.dyn || !ok {
		return v
	}
	number.konst, number.at = v.konst, v.at
	return number
}

// operand is an exact number as the shadow's functions of numerics take it with the least work.
func (v value) operand() string { return cmp.Or(v.made().operand, toNumeric(v).sql) }

// picked gives out, which is one of some values, its origin. number prints the choice among their numbers, scale that among
// their scales.
func picked(out value, values []value, number func([]string) string, scale func(numbers, scales []string) string) value {
	if !out.dyn {
		return out
	}
	numbers, scales, widest := make([]string, len(values)), make([]string, len(values)), fixed("", 1, 0)
	for i, v := range values {
		if numbers[i], scales[i] = "NULL", "0"; v.null {
			continue
		}
		n, shown, ok := v.split()
		if !ok {
			return out
		}
		numbers[i], scales[i] = n.sql, shown
		widest, _ = sameDecimal(widest, n)
	}
	if widest.p == 38 { // which may be too few
		return out
	}
	for i := range numbers {
		numbers[i] = cast(numbers[i], widest.duck())
	}
	return out.madeOf(fixed(number(numbers), widest.p, widest.s), scale(numbers, scales))
}

// firstScale is the scale of the first number that is not NULL.
func firstScale(numbers, scales []string) string {
	return "CASE" + whens(numbers, " IS NOT NULL THEN ", scales) + " END"
}
