package encode

import (
	"encoding/hex"
	"strconv"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

var textFuncs = [...]appendFunc{result.Text: encoded, result.Bool: textBool, result.Int: textInt,
	result.Float: textFloat8, result.Decimal: textDecimal, result.Bytea: textBytea, result.Date: textDate,
	result.Time: textTime, result.Timestamp: textTimestamp, result.Interval: textInterval, result.UUID: textUUID}

func pickText(kind result.Kind, f result.Field) (appendFunc, error) {
	switch {
	case kind == result.Int && f.TypeOID == types.LSN:
		return textLSN, nil
	case kind == result.Float && f.TypeOID == types.Float4:
		return textFloat4, nil
	case kind == result.Timestamp && f.TypeOID == types.TimestampTZ:
		return textTimestampTZ, nil
	case int(kind) < len(textFuncs):
		return textFuncs[kind], nil
	}
	return nil, sqlerr.New(sqlerr.Internal, "column %q has an unknown kind %d", f.Name, kind)
}

func textBool(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	if c.Ints[i] != 0 {
		return append(dst, 't'), nil
	}
	return append(dst, 'f'), nil
}

func textInt(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	return strconv.AppendInt(dst, c.Ints[i], 10), nil
}

func textLSN(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	dst = append(appendUpperHex(dst, uint32(c.Ints[i]>>32)), '/')
	return appendUpperHex(dst, uint32(c.Ints[i])), nil
}

// appendUpperHex is the format %X without an allocation.
func appendUpperHex(dst []byte, v uint32) []byte {
	at := len(dst)
	dst = strconv.AppendUint(dst, uint64(v), 16)
	for i := at; i < len(dst); i++ {
		if dst[i] >= 'a' {
			dst[i] -= 'a' - 'A'
		}
	}
	return dst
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
