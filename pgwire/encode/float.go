package encode

import (
	"bytes"
	"math"
	"math/big"
	"math/bits"
	"slices"
	"strconv"

	"foreshadow/sql/result"
)

// floatFormat holds the parameters of float4 or float8.
type floatFormat struct {
	bits     int
	limit    int     // smallest decimal exponent that uses scientific notation
	mantissa int     // mantissa bits, without the hidden bit
	least    int     // binary exponent of the smallest subnormal
	lo, hi   float64 // range in which a short decimal can be halfway between floats
}

var (
	float4 = &floatFormat{bits: 32, limit: 6, mantissa: 23, least: -149, lo: 1 << 21, hi: 1 << 66}
	float8 = &floatFormat{bits: 64, limit: 15, mantissa: 52, least: -1074, lo: 1 << 52, hi: 1 << 110}
)

func textFloat4(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	return appendFloat(dst, c.Floats[i], float4), nil
}

func textFloat8(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	return appendFloat(dst, c.Floats[i], float8), nil
}

// appendFloat writes the shortest text that round-trips, as PostgreSQL 12 and later do. It uses fixed notation for
// decimal exponents from -4 up to the limit. Go's digits differ from PostgreSQL's in two cases: PostgreSQL rejects a
// decimal that is exactly halfway between two floats, and it breaks ties toward an even digit.
func appendFloat(dst []byte, v float64, f *floatFormat) []byte {
	switch {
	case math.IsNaN(v):
		return append(dst, "NaN"...)
	case math.Signbit(v):
		return appendFloat(append(dst, '-'), -v, f)
	case math.IsInf(v, 1):
		return append(dst, "Infinity"...)
	case v == 0:
		return append(dst, '0')
	}
	var buf [32]byte
	digits, exp := scientific(buf[:0], v, f)
	if v >= f.lo && v < f.hi || halfway(v, len(digits), exp, f) && digits[len(digits)-1]%2 == 1 {
		digits, exp = exactShortest(v, len(digits), exp, f)
	}
	return layout(dst, digits, exp, f.limit)
}

// scientific returns Go's shortest digits and the decimal exponent of the first digit.
func scientific(buf []byte, v float64, f *floatFormat) (digits []byte, exp int) {
	digits, power, _ := bytes.Cut(strconv.AppendFloat(buf, v, 'e', -1, f.bits), []byte("e"))
	exp, _ = strconv.Atoi(string(power))
	return slices.Delete(digits, 1, min(2, len(digits))), exp // drop the point
}

// split decomposes v into m * 2^e, where 2^e is the unit in the last place.
func split(v float64, f *floatFormat) (m uint64, e int) {
	frac, exp := math.Frexp(v)
	e = max(exp-f.mantissa-1, f.least)
	return uint64(math.Ldexp(frac, exp-e)), e
}

// halfway reports whether the exact value of v has n+1 digits, in which case the last one is 5.
func halfway(v float64, n, exp int, f *floatFormat) bool {
	m, e := split(v, f)
	e += bits.TrailingZeros64(m)
	return e < 0 && -e+exp+1 == n+1
}

// exactShortest uses exact arithmetic to find the shortest decimal strictly between the midpoints to v's neighbors,
// choosing the nearest and breaking ties toward even. n and exp come from the fast path and are lower bounds.
func exactShortest(v float64, n, exp int, f *floatFormat) ([]byte, int) {
	m, e := split(v, f)
	below := uint64(2)
	if m == 1<<f.mantissa && e > f.least {
		below = 1 // the neighbor below a power of two is half as far away
	}
	for ; ; n++ {
		unit := exp - n + 1 // candidates are whole multiples of 10^unit
		// scaled multiplies by the nonnegative ones of these powers, so that all values become integers.
		scaled := func(x uint64, tens, twos int) *big.Int {
			z := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(tens)), nil)
			return z.Lsh(z.Mul(z, new(big.Int).SetUint64(x)), uint(max(twos, 0)))
		}
		value, low, high := scaled(4*m, -unit, e-2), scaled(4*m-below, -unit, e-2), scaled(4*m+2, -unit, e-2)
		scale := scaled(1, unit, 2-e)
		if found := nearest(value, low, high, scale); found != nil {
			digits := found.Append(nil, 10)
			return bytes.TrimRight(digits, "0"), unit + len(digits) - 1
		}
	}
}

// nearest returns the multiplier of the multiple of scale that is nearest to value and strictly between low and high,
// or nil.
func nearest(value, low, high, scale *big.Int) *big.Int {
	down := new(big.Int).Quo(value, scale)
	up := new(big.Int).Add(down, big.NewInt(1))
	below, above := new(big.Int).Mul(down, scale), new(big.Int).Mul(up, scale)
	downFits, upFits := below.Cmp(low) > 0, above.Cmp(high) < 0
	if !downFits && !upFits {
		return nil
	}
	c := below.Sub(value, below).Cmp(above.Sub(above, value))
	if !upFits || downFits && (c < 0 || c == 0 && down.Bit(0) == 0) {
		return down
	}
	return up
}

// layout formats digits whose first digit has weight 10^exp.
func layout(dst, digits []byte, exp, limit int) []byte {
	switch {
	case exp < -4 || exp >= limit:
		dst = append(dst, digits[0])
		if len(digits) > 1 {
			dst = append(append(dst, '.'), digits[1:]...)
		}
		return appendPadded(append(dst, 'e', signOf(exp < 0)), max(exp, -exp), 2)
	case exp < 0:
		dst = append(dst, "0.0000"[:1-exp]...)
		return append(dst, digits...)
	case len(digits) <= exp+1:
		dst = append(dst, digits...)
		return append(dst, "000000000000000"[:exp+1-len(digits)]...)
	}
	dst = append(dst, digits[:exp+1]...)
	return append(append(dst, '.'), digits[exp+1:]...)
}
