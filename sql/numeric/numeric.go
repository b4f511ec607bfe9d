// Package numeric implements the arithmetic of PostgreSQL's numeric type, with identical results and scales.
package numeric

import (
	"bytes"
	"errors"
	"math/big"
	"slices"
	"strconv"
)

// Number is Units * 10^-Scale, displayed with Scale fractional digits. Its methods store their result in the receiver,
// which must not be one of the operands.
type Number struct {
	Units big.Int
	Scale int
	a, b  big.Int // scratch space
}

// Errors of the operations.
var (
	ErrDivision = errors.New("division by zero")
	ErrText     = errors.New("the text is no finite number")
	ErrInexact  = errors.New("the number has more digits after the point")
)

// Parse reads a finite number as PostgreSQL writes it.
func (z *Number) Parse(text []byte) error {
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	if _, ok := z.Units.SetString(string(whole)+string(fraction), 10); !ok || bytes.ContainsAny(fraction, "+-") {
		return ErrText
	}
	z.Scale = len(fraction)
	return nil
}

// Append writes the number as PostgreSQL does.
func (z *Number) Append(b []byte) []byte {
	if z.Units.IsInt64() {
		return PlacePoint(strconv.AppendInt(b, z.Units.Int64(), 10), len(b), z.Scale)
	}
	return PlacePoint(z.Units.Append(b, 10), len(b), z.Scale)
}

var zeros = bytes.Repeat([]byte("0"), 256)

// PlacePoint puts a decimal point before the last scale digits of the integer that starts at dst[at].
func PlacePoint(dst []byte, at, scale int) []byte {
	if scale <= 0 {
		return dst
	}
	if dst[at] == '-' {
		at++
	}
	for missing := scale + 1 - (len(dst) - at); missing > 0; missing -= len(zeros) {
		dst = slices.Insert(dst, at, zeros[:min(missing, len(zeros))]...)
	}
	return slices.Insert(dst, len(dst)-scale, '.')
}

// aligned returns the units of x and y at the larger of their scales, and sets z to that scale.
func (z *Number) aligned(x, y *Number) (a, b *big.Int) {
	z.Scale = max(x.Scale, y.Scale)
	return shifted(&z.a, &x.Units, z.Scale-x.Scale), shifted(&z.b, &y.Units, z.Scale-y.Scale)
}

// shifted returns x * 10^n, stored in to unless n is 0.
func shifted(to, x *big.Int, n int) *big.Int {
	if n == 0 {
		return x
	}
	return to.Mul(x, power(n))
}

// Add sets z to x + y.
func (z *Number) Add(x, y *Number) { z.Units.Add(z.aligned(x, y)) }

// Sub sets z to x - y.
func (z *Number) Sub(x, y *Number) { z.Units.Sub(z.aligned(x, y)) }

// storedScale is the maximum scale that PostgreSQL stores.
const storedScale = 16383

// Mul sets z to x * y.
func (z *Number) Mul(x, y *Number) {
	z.Units.Mul(&x.Units, &y.Units)
	if z.Scale = x.Scale + y.Scale; z.Scale > storedScale {
		z.quotient(z.a.Set(&z.Units), power(z.Scale-storedScale), Nearest)
		z.Scale = storedScale
	}
}

// Compare sets z to -1, 0 or 1 as x is less than, equal to or greater than y.
func (z *Number) Compare(x, y *Number) {
	a, b := z.aligned(x, y)
	z.Units.SetInt64(int64(a.Cmp(b)))
	z.Scale = 0
}

// maxScale is the maximum scale of a quotient in PostgreSQL.
const maxScale = 1000

// Div sets z to x / y. The scale gives at least 16 significant digits, estimated from the leading base-10000 digits,
// and is never less than an operand's.
func (z *Number) Div(x, y *Number) error {
	if y.Units.Sign() == 0 {
		return ErrDivision
	}
	z.Scale = quotientScale(x.leading(), y.leading(), max(x.Scale, y.Scale))
	n := z.Scale + y.Scale - x.Scale
	z.quotient(shifted(&z.a, &x.Units, max(n, 0)), shifted(&z.b, &y.Units, max(-n, 0)), Nearest)
	return nil
}

func quotientScale(x, y leadingDigit, least int) int {
	weight := x.weight - y.weight
	if x.value <= y.value {
		weight--
	}
	return min(max(16-4*weight, least), maxScale)
}

// leadingDigit is the first base-10000 digit of a number. Both fields are 0 for zero.
type leadingDigit struct {
	weight int
	value  uint64
}

func (z *Number) leading() leadingDigit {
	if z.Units.Sign() == 0 {
		return leadingDigit{}
	}
	weight := (digits(&z.Units) - 1 - z.Scale) >> 2
	cut := z.Scale + 4*weight
	z.b.Quo(shifted(&z.a, &z.Units, max(-cut, 0)), power(max(cut, 0)))
	return leadingDigit{weight, z.b.Abs(&z.b).Uint64()}
}

// Rounding is a rounding mode.
type Rounding uint8

// Nearest rounds halves away from zero. Exact fails instead of rounding.
const (
	Nearest Rounding = iota
	TowardZero
	Down
	Up
	Exact
)

// away reports whether an inexact result is rounded away from zero. half means that at least half a unit remains.
func (how Rounding) away(negative, half bool) bool {
	return how == Nearest && half || how == Down && negative || how == Up && !negative
}

// Round sets z to x rounded to scale.
func (z *Number) Round(x *Number, scale int, how Rounding) error {
	z.Scale = scale
	if scale >= x.Scale {
		z.Units.Mul(&x.Units, power(scale-x.Scale))
	} else if !z.quotient(&x.Units, power(x.Scale-scale), how) && how == Exact {
		return ErrInexact
	}
	return nil
}

// quotient sets Units to n / d and reports whether the division was exact. n may be z.a, and d may be z.b.
func (z *Number) quotient(n, d *big.Int, how Rounding) (exact bool) {
	sign := n.Sign() * d.Sign()
	z.Units.QuoRem(n, d, &z.a)
	if z.a.Sign() == 0 {
		return true
	}
	if how.away(sign < 0, z.a.Lsh(&z.a, 1).CmpAbs(d) >= 0) {
		z.Units.Add(&z.Units, z.a.SetInt64(int64(sign)))
	}
	return false
}

// Key sets z to a sort key for x: Scale encodes the sign and magnitude, and Units the significant digits. Equal numbers
// have equal keys.
func (z *Number) Key(x *Number) error {
	const positive, significant = 1 << 30, 38
	n := digits(&x.Units)
	err := z.Round(x, x.Scale+significant-n, Exact)
	z.Scale = x.Units.Sign() * (positive + n - x.Scale)
	return err
}

// digits counts the decimal digits of a number; zero has none.
func digits(x *big.Int) int {
	n := x.BitLen() * 30102 / 100000 // a lower bound
	for x.CmpAbs(power(n)) >= 0 {
		n++
	}
	return n
}

// power returns 10^n. The caller must not modify it.
func power(n int) *big.Int {
	if n < len(powers) {
		return &powers[n]
	}
	return new(big.Int).Exp(&powers[1], big.NewInt(int64(n)), nil)
}

var powers = func() (all [80]big.Int) {
	all[0].SetInt64(1)
	for n := 1; n < len(all); n++ {
		all[n].Mul(&all[n-1], big.NewInt(10))
	}
	return all
}()
