package masking

import (
	"bytes"
	"math"
	"slices"
	"strconv"
)

func isDigit(b byte) bool { return b >= '0' && b <= '9' }

// integerLimits holds the maximum values of PostgreSQL's integer types. Masking never moves a number across one of
// them, so the result is the same in columns of any integer type.
var integerLimits = [...]uint64{math.MaxInt16, math.MaxInt32, math.MaxUint32, math.MaxInt64}

// span returns the range of possible results for x: the numbers with the same digit count, within the same integerLimits.
func span(x uint64, negative bool) (low, high uint64) {
	low, high = 1, 9
	for x > high {
		low, high = low*10, high*10+9
	}
	for _, edge := range integerLimits {
		if negative {
			edge++
		}
		switch {
		case x > edge && edge >= low:
			low = edge + 1
		case x <= edge && edge < high:
			high = edge
		}
	}
	return low, high
}

// magnitude masks an absolute value below 10^19. Zero is unchanged, and valid card numbers stay valid.
func (p *permuter) magnitude(x uint64, negative bool) uint64 {
	if x == 0 {
		return 0
	}
	low, high := span(x, negative)
	if x < 1e12 || x >= 1e16 {
		return low + p.cipher.number(ofNumber, x-low, high-low+1)
	}
	if x%10 == luhn(x/10) {
		low, high = low/10, high/10
		body := low + p.cipher.number(ofNumber, x/10-low, high-low+1)
		return body*10 + luhn(body)
	}
	for {
		if x = low + p.cipher.number(ofNumber, x-low, high-low+1); x%10 != luhn(x/10) {
			return x
		}
	}
}

func luhn(x uint64) uint64 {
	sum := uint64(0)
	for double := true; x > 0; x, double = x/10, !double {
		d := x % 10
		if double {
			d = d*2/10 + d*2%10
		}
		sum += d
	}
	return (10 - sum%10) % 10
}

func (p *permuter) integer(v int64) int64 {
	if v < 0 {
		return -int64(p.magnitude(uint64(-v), true))
	}
	return int64(p.magnitude(uint64(v), false))
}

// numeral masks the digits of a text without letters as one number. Leading zeros and punctuation are preserved.
func (p *permuter) numeral(dst, v []byte) []byte {
	zeros := bytes.IndexAny(v, "123456789")
	if zeros < 0 {
		return append(dst, v...)
	}
	digits := slices.DeleteFunc(append(make([]byte, 0, 64), v[zeros:]...), func(b byte) bool { return !isDigit(b) })
	digits = p.number10(digits, v[0] == '-')
	for i, b := range v {
		if i >= zeros && isDigit(b) {
			b, digits = digits[0], digits[1:]
		}
		dst = append(dst, b)
	}
	return dst
}

// number10 masks digits without a leading zero, in place.
func (p *permuter) number10(digits []byte, negative bool) []byte {
	if len(digits) > 19 {
		return p.decimals(digits, true, false)
	}
	x := uint64(0)
	for _, b := range digits {
		x = x*10 + uint64(b-'0')
	}
	if x == 0 {
		return digits
	}
	return strconv.AppendUint(digits[:0], p.magnitude(x, negative), 10)
}

// decimals masks a digit sequence in place. first and last keep the first or last digit nonzero.
func (p *permuter) decimals(digits []byte, first, last bool) []byte {
	p.symbols = p.symbols[:0]
	low := func(i int) byte {
		if first && i == 0 || last && i == len(digits)-1 {
			return '1'
		}
		return '0'
	}
	for i, b := range digits {
		p.symbols = append(p.symbols, symbol{uint32(b - low(i)), uint32('9' - low(i) + 1)})
	}
	p.cipher.permute(ofNumber, p.symbols)
	for i, s := range p.symbols {
		digits[i] = low(i) + byte(s.value)
	}
	return digits
}

// numeric masks a numeric in text format and preserves the number of digits on both sides of the decimal point.
// Trailing zeros are ignored because they do not affect equality.
func (p *permuter) numeric(dst, v []byte) []byte {
	v, negative := bytes.CutPrefix(v, []byte("-"))
	if negative {
		dst = append(dst, '-')
	}
	if len(v) == 0 || !isDigit(v[0]) {
		return p.special(dst, v)
	}

	mantissa := v
	if n := bytes.IndexAny(v, "eE"); n > 0 { // an exponent, as in JSON
		mantissa = v[:n]
	}
	whole, fraction, _ := bytes.Cut(mantissa, []byte("."))
	if fraction = bytes.TrimRight(fraction, "0"); len(fraction) == 0 {
		return append(append(dst, p.number10(bytes.Clone(whole), negative)...), v[len(whole):]...)
	}

	digits := slices.Concat(whole, fraction)
	if whole[0] == '0' { // 0.05 may become 0.73, but not 1.3
		p.decimals(digits[len(whole):], false, true)
	} else {
		p.decimals(digits, true, true)
	}
	dst = append(append(dst, digits[:len(whole)]...), '.')
	return append(append(dst, digits[len(whole):]...), v[len(digits)+1:]...)
}

// special keeps NaN and the infinities. Any other unparsable value predates a change of the column's type, and is
// masked as text.
func (p *permuter) special(dst, v []byte) []byte {
	switch string(v) {
	case "NaN", "Infinity", "-Infinity", "infinity", "-infinity":
		return append(dst, v...)
	}
	return p.text(dst, v)
}

// float masks the digits of a floating-point number and keeps its exponent. The result has at most 15 significant
// digits, or 6 for real.
func (p *permuter) float(v float64, size int) float64 {
	if v == 0 || math.IsNaN(v) || math.IsInf(v, 0) {
		return v
	}
	var buf [32]byte
	text := strconv.AppendFloat(buf[:0], math.Abs(v), 'e', -1, size)
	mantissa, exponent, _ := bytes.Cut(text, []byte("e"))
	digits := slices.Concat(mantissa[:1], mantissa[min(len(mantissa), 2):])
	digits = bytes.TrimRight(digits[:min(len(digits), precision(size))], "0")
	for {
		digits = p.decimals(digits, true, true)
		out, err := strconv.ParseFloat(string(digits[:1])+"."+string(digits[1:])+"e"+string(exponent), size)
		if err == nil { // otherwise it overflowed; try again
			return math.Copysign(out, v)
		}
	}
}

// precision returns the number of decimal digits that a floating-point type always preserves.
func precision(size int) int {
	if size == 32 {
		return 6
	}
	return 15
}

func (p *permuter) floatText(dst, v []byte, size int) []byte {
	f, err := strconv.ParseFloat(string(v), size)
	if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
		return p.special(dst, v)
	}
	return strconv.AppendFloat(dst, p.float(f, size), 'g', -1, size)
}
