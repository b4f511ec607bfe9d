package numeric

import (
	"bytes"
	"cmp"
	"math/big"
	"math/bits"
)

// Small is a Number whose units have at most 127 bits. Its operations are several times faster and have the same
// results. Each returns false if it cannot handle its operands, or if the operation of Number would fail.
type Small struct {
	Hi, Lo   uint64 // the absolute value of the units
	Negative bool   // may be set for zero
	Scale    int
}

// Big sets z to the units and returns it. big.Word has 64 bits on all platforms that DuckDB supports.
func (x Small) Big(z *big.Int) *big.Int {
	z.SetBits(append(z.Bits()[:0], big.Word(x.Lo), big.Word(x.Hi)))
	if x.Negative {
		z.Neg(z)
	}
	return z
}

// Small converts z if it fits.
func (z *Number) Small() (Small, bool) {
	var words [2]big.Word
	copy(words[:], z.Units.Bits())
	return Small{uint64(words[1]), uint64(words[0]), z.Units.Sign() < 0, z.Scale}, z.Units.BitLen() <= 127
}

// ParseSmall is like Number.Parse. It handles all numbers of up to 38 digits.
func ParseSmall(text []byte) (x Small, ok bool) {
	text, x.Negative = bytes.CutPrefix(text, []byte("-"))
	for i, c := range text {
		switch {
		case c-'0' <= 9 && x.Hi < 1<<59: // another digit fits
			carry, lo := bits.Mul64(x.Lo, 10)
			lo, over := bits.Add64(lo, uint64(c-'0'), 0)
			x.Hi, x.Lo = 10*x.Hi+carry+over, lo
		case c == '.' && x.Scale == 0 && i < len(text)-1:
			x.Scale = len(text) - i - 1
		default:
			return x, false
		}
	}
	return x, len(text) > 0
}

// wordDigits is the number of decimal digits that always fit in a uint64.
const wordDigits = 19

var tens = [wordDigits + 1]uint64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
	1e16, 1e17, 1e18, 1e19}

// times multiplies the units.
func (x Small) times(factor uint64) (Small, bool) {
	lost, hi := bits.Mul64(x.Hi, factor)
	x.Hi, x.Lo = bits.Mul64(x.Lo, factor)
	hi, carry := bits.Add64(hi, x.Hi, 0)
	x.Hi = hi
	return x, lost|carry|hi>>63 == 0
}

// at returns x with a scale that is not less than its own.
func (x Small) at(scale int) (Small, bool) {
	ok := scale >= x.Scale && x.Hi>>63 == 0
	for ok && x.Scale < scale {
		n := min(scale-x.Scale, wordDigits)
		x.Scale += n
		x, ok = x.times(tens[n])
	}
	return x, ok
}

// over divides the units.
func (x Small) over(d uint64, how Rounding) (Small, bool) {
	var rest uint64
	x.Hi, rest = bits.Div64(0, x.Hi, d)
	if x.Lo, rest = bits.Div64(rest, x.Lo, d); rest > 0 && how.away(x.Negative, rest >= d-rest) {
		if x.Lo++; x.Lo == 0 {
			x.Hi++
		}
	}
	return x, rest == 0 || how != Exact
}

// Add returns x + y.
func (x Small) Add(y Small) (Small, bool) {
	x, xFits := x.at(max(x.Scale, y.Scale))
	y, yFits := y.at(x.Scale)
	if x.Hi < y.Hi || x.Hi == y.Hi && x.Lo < y.Lo {
		x, y = y, x
	}
	var carry uint64
	if x.Negative == y.Negative {
		x.Lo, carry = bits.Add64(x.Lo, y.Lo, 0)
		x.Hi += y.Hi + carry
	} else {
		x.Lo, carry = bits.Sub64(x.Lo, y.Lo, 0)
		x.Hi -= y.Hi + carry
	}
	return x, xFits && yFits && x.Hi>>63 == 0
}

// Sub returns x - y.
func (x Small) Sub(y Small) (Small, bool) {
	y.Negative = !y.Negative
	return x.Add(y)
}

// Compare returns the sign of x - y.
func (x Small) Compare(y Small) (Small, bool) {
	d, ok := x.Sub(y)
	return Small{Lo: min(d.Hi|d.Lo, 1), Negative: d.Negative}, ok
}

// Mul returns x * y.
func (x Small) Mul(y Small) (Small, bool) {
	if y.Hi != 0 {
		x, y = y, x
	}
	z, ok := Small{x.Hi, x.Lo, x.Negative != y.Negative, x.Scale + y.Scale}.times(y.Lo)
	return z, ok && y.Hi == 0 && z.Scale <= storedScale
}

// Div returns x / y.
func (x Small) Div(y Small) (Small, bool) {
	if x.Hi|y.Hi != 0 || y.Lo == 0 {
		return x, false
	}
	scale := quotientScale(x.leading(), y.leading(), max(x.Scale, y.Scale))
	z, ok := x.at(scale + y.Scale)
	z.Scale, z.Negative = scale, x.Negative != y.Negative
	z, _ = z.over(y.Lo, Nearest)
	return z, ok
}

// leading is like that of Number. Hi must be 0.
func (x Small) leading() leadingDigit {
	if x.Lo == 0 {
		return leadingDigit{}
	}
	exponent := bits.Len64(x.Lo) * 1233 >> 12 // of the first digit, or one more
	exponent += min(cmp.Compare(x.Lo, tens[exponent]), 0)
	weight := (exponent - x.Scale) >> 2
	cut := x.Scale + 4*weight
	return leadingDigit{weight, x.Lo * tens[max(-cut, 0)] / tens[max(cut, 0)]}
}

// Round returns x rounded to scale.
func (x Small) Round(scale int, how Rounding) (Small, bool) {
	cut := x.Scale - scale
	if cut <= 0 || cut > wordDigits {
		return x.at(scale)
	}
	x.Scale = scale
	return x.over(tens[cut], how)
}
