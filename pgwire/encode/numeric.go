package encode

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"

	"foreshadow/sql/numeric"
	"foreshadow/sql/result"
)

// The sign words of PostgreSQL's binary numeric.
const (
	numericPositive = 0x0000
	numericNegative = 0x4000
	numericNaN      = 0xC000
	numericInf      = 0xD000
	numericMinusInf = 0xF000

	specialScale = 0x20 // the scale that PostgreSQL sends for an infinity
)

func textDecimal(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	return AppendDecimal(dst, c, i), nil
}

// AppendDecimal appends the text of row i of a Decimal column.
func AppendDecimal(dst []byte, c *result.Column, i int) []byte {
	if c.Bigs != nil {
		return numeric.PlacePoint(c.Bigs[i].Append(dst, 10), len(dst), c.Scale)
	}
	return numeric.PlacePoint(strconv.AppendInt(dst, c.Ints[i], 10), len(dst), c.Scale)
}

func binaryDecimal(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	var buf [64]byte
	return appendNumeric(dst, AppendDecimal(buf[:0], c, i))
}

// appendNumeric converts a numeric from text to binary format, which uses base-10000 digits.
func appendNumeric(dst, text []byte) ([]byte, error) {
	switch string(text) {
	case "NaN":
		return appendNumericHead(dst, 0, 0, numericNaN, 0), nil
	case "Infinity":
		return appendNumericHead(dst, 0, 0, numericInf, specialScale), nil
	case "-Infinity":
		return appendNumericHead(dst, 0, 0, numericMinusInf, specialScale), nil
	}

	sign := uint16(numericPositive)
	if len(text) > 0 && text[0] == '-' {
		sign, text = numericNegative, text[1:]
	}

	whole, frac, _ := bytes.Cut(text, []byte{'.'})
	digits := append(append(append(make([]byte, 0, 64), "000"[:-len(whole)&3]...), whole...), frac...)
	digits = append(digits, "000"[:-len(frac)&3]...)
	if len(digits) == 0 || slices.ContainsFunc(digits, func(c byte) bool { return c-'0' > 9 }) {
		return dst, malformedText("numeric")
	}
	weight := (len(whole)+3)/4 - 1
	for ; bytes.HasPrefix(digits, []byte("0000")); digits = digits[4:] {
		weight--
	}

	groups := (len(bytes.TrimRight(digits, "0")) + 3) / 4
	if groups == 0 {
		weight, sign = 0, numericPositive
	}
	dst = appendNumericHead(dst, groups, weight, sign, len(frac))
	for i := range groups {
		d := digits[4*i:]
		dst = binary.BigEndian.AppendUint16(dst, uint16(d[0]&15)*1000+uint16(d[1]&15)*100+uint16(d[2]&15*10+d[3]&15))
	}
	return dst, nil
}

func appendNumericHead(dst []byte, groups, weight int, sign uint16, scale int) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(groups))
	dst = binary.BigEndian.AppendUint16(dst, uint16(int16(weight)))
	dst = binary.BigEndian.AppendUint16(dst, sign)
	return binary.BigEndian.AppendUint16(dst, uint16(scale))
}
