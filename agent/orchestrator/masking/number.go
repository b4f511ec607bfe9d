package masking

import (
	"bytes"
	"math"
	"slices"
	"strconv"
)

func appendUint(dst []byte, v uint64) []byte { return strconv.AppendUint(dst, v, 10) }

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
	var buf [64]byte
	digits := buf[:0]
	for _, b := range v {
		if b >= '0' && b <= '9' && (b > '0' || len(digits) > 0) {
			digits = append(digits, b)
		}
	}
	masked := p.number10(digits, v[0] == '-')
	started := false
	for _, b := range v {
		if b >= '0' && b <= '9' && (b > '0' || started) {
			started = true
			dst, masked = append(dst, masked[0]), masked[1:]
			continue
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
	return appendUint(digits[:0], p.magnitude(x, negative))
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
	if len(v) > 0 && v[0] == '-' {
		return p.unsigned(append(dst, '-'), v[1:], true)
	}
	return p.unsigned(dst, v, false)
}

func (p *permuter) unsigned(dst, v []byte, negative bool) []byte {
	if len(v) == 0 || v[0] < '0' || v[0] > '9' {
		return p.special(dst, v)
	}
	if n := bytes.IndexAny(v, "eE"); n > 0 { // an exponent, as in JSON
		return append(p.unsigned(dst, v[:n], negative), v[n:]...)
	}
	whole, fraction, point := bytes.Cut(v, []byte("."))
	short := bytes.TrimRight(fraction, "0")
	if len(short) == 0 {
		dst = append(dst, p.number10(bytes.Clone(whole), negative)...)
		if point {
			dst = append(append(dst, '.'), fraction...)
		}
		return dst
	}
	if whole[0] == '0' { // 0.05 may become 0.73, but not 1.3
		masked := p.decimals(bytes.Clone(short), false, true)
		dst = append(append(append(dst, whole...), '.'), masked...)
		return append(dst, fraction[len(short):]...)
	}
	masked := p.decimals(slices.Concat(whole, short), true, true)
	dst = append(append(dst, masked[:len(whole)]...), '.')
	dst = append(dst, masked[len(whole):]...)
	return append(dst, fraction[len(short):]...)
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
	digits = digits[:min(len(digits), precision(size))]
	for len(digits) > 1 && digits[len(digits)-1] == '0' {
		digits = digits[:len(digits)-1]
	}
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
