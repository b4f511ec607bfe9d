package encode

import (
	"bytes"
	"encoding/hex"
	"strconv"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

var textFuncs = [...]appendFunc{result.Text: encoded, result.Bool: boolean('t', 'f'), result.Int: textInt,
	result.Float: textFloat8, result.Decimal: textDecimal, result.Bytea: textBytea, result.Date: orInfinity(textDate),
	result.Time: textTime, result.Timestamp: orInfinity(textTimestamp),
	result.Interval: textInterval, result.UUID: textUUID}

func pickText(kind result.Kind, f result.Field) (appendFunc, error) {
	switch {
	case kind == result.Int && f.TypeOID == types.LSN:
		return textLSN, nil
	case kind == result.Float && f.TypeOID == types.Float4:
		return textFloat4, nil
	case kind == result.Timestamp && f.TypeOID == types.TimestampTZ:
		return orInfinity(textTimestampTZ), nil
	case int(kind) < len(textFuncs):
		return textFuncs[kind], nil
	}
	return nil, sqlerr.New(sqlerr.Internal, "column %q has an unknown kind %d", f.Name, kind)
}

// boolean returns the encoder that writes one of two bytes.
func boolean(yes, no byte) appendFunc {
	return func(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
		if c.Ints[i] != 0 {
			return append(dst, yes), nil
		}
		return append(dst, no), nil
	}
}

func textInt(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	return strconv.AppendInt(dst, c.Ints[i], 10), nil
}

func textLSN(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	at := len(dst)
	dst = append(strconv.AppendUint(dst, uint64(c.Ints[i])>>32, 16), '/')
	dst = strconv.AppendUint(dst, uint64(uint32(c.Ints[i])), 16)
	return append(dst[:at], bytes.ToUpper(dst[at:])...), nil
}

func textBytea(e *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	if dst = append(dst, '\\', 'x'); e.deferValue(dst, c.Bytes[i], true) {
		return dst, nil
	}
	return hex.AppendEncode(dst, c.Bytes[i]), nil
}

func textUUID(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	u := c.Bytes[i]
	if len(u) != 16 {
		return dst, sqlerr.New(sqlerr.Internal, "a uuid has %d bytes", len(u))
	}
	return AppendUUID(dst, u), nil
}

// AppendUUID appends the text of a UUID of 16 bytes.
func AppendUUID(dst, u []byte) []byte {
	for _, group := range [...][]byte{u[:4], u[4:6], u[6:8], u[8:10]} {
		dst = append(hex.AppendEncode(dst, group), '-')
	}
	return hex.AppendEncode(dst, u[10:16])
}
