package encode

import (
	"bytes"
	"encoding/binary"
	"strconv"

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
	at := len(dst)
	if c.Bigs != nil {
		dst = c.Bigs[i].Append(dst, 10)
	} else {
		dst = strconv.AppendInt(dst, c.Ints[i], 10)
	}
	return placePoint(dst, at, c.Scale)
}

// placePoint puts a decimal point before the last scale digits of the integer that starts at dst[at].
func placePoint(dst []byte, at, scale int) []byte {
	if scale <= 0 {
		return dst
	}
	if dst[at] == '-' {
		at++
	}
	for missing := scale + 1 - (len(dst) - at); missing > 0; missing-- {
		dst = append(dst, 0)
		copy(dst[at+1:], dst[at:])
		dst[at] = '0'
	}
	point := len(dst) - scale
	dst = append(dst, 0)
	copy(dst[point+1:], dst[point:])
	dst[point] = '.'
	return dst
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
	if len(whole)+len(frac) == 0 || !allDigits(whole) || !allDigits(frac) {
		return dst, malformedText("numeric")
	}
	whole = bytes.TrimLeft(whole, "0")
	head := len(dst)
	dst = appendNumericHead(dst, 0, 0, 0, 0)
	body, weight := len(dst), (len(whole)+3)/4-1
	dst = appendGroups(dst, whole, frac)
	skip := body
	for ; skip < len(dst) && dst[skip] == 0 && dst[skip+1] == 0; skip += 2 {
		weight--
	}
	if skip > body {
		dst = append(dst[:body], dst[skip:]...)
	}
	for len(dst) > body && dst[len(dst)-1] == 0 && dst[len(dst)-2] == 0 {
		dst = dst[:len(dst)-2]
	}
	if len(dst) == body {
		weight, sign = 0, numericPositive
	}
	appendNumericHead(dst[:head], (len(dst)-body)/2, weight, sign, len(frac))
	return dst, nil
}

func appendGroups(dst, whole, frac []byte) []byte {
	for len(whole) > 0 {
		n := (len(whole)-1)%4 + 1
		dst = binary.BigEndian.AppendUint16(dst, group(whole[:n], n))
		whole = whole[n:]
	}
	for len(frac) > 0 {
		n := min(4, len(frac))
		dst = binary.BigEndian.AppendUint16(dst, group(frac[:n], 4))
		frac = frac[n:]
	}
	return dst
}

// group parses digits as a number, padded on the right with zeros to width digits.
func group(digits []byte, width int) uint16 {
	var v uint16
	for k := range width {
		v *= 10
		if k < len(digits) {
			v += uint16(digits[k] - '0')
		}
	}
	return v
}

func appendNumericHead(dst []byte, groups, weight int, sign uint16, scale int) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(groups))
	dst = binary.BigEndian.AppendUint16(dst, uint16(int16(weight)))
	dst = binary.BigEndian.AppendUint16(dst, sign)
	return binary.BigEndian.AppendUint16(dst, uint16(scale))
}

func allDigits(s []byte) bool {
	for _, c := range s {
		if c < '0' || c > '9' {
			return false
		}
	}
	return true
}
