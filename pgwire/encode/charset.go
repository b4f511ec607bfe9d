package encode

import (
	"bytes"
	"slices"

	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// Types whose binary format is text, and types whose binary format contains no text.
var (
	textual  = []uint32{types.Text, types.Varchar, types.BPChar, types.Name, types.JSON, types.JSONB, types.Unknown}
	textless = []uint32{types.Bool, types.Bytea, types.Int2, types.Int4, types.Int8, types.OID, types.Float4, types.Float8,
		types.Numeric, types.Date, types.Time, types.Timestamp, types.TimestampTZ, types.Interval, types.UUID, types.LSN}
)

// IsText reports whether a type's binary format is text.
func IsText(oid uint32) bool { return slices.Contains(textual, oid) }

// translate converts the value in dst[from:] to the client's encoding.
func (e *Encoder) translate(dst []byte, from, column int) ([]byte, error) {
	f := e.fields[column]
	switch {
	case e.formats[column] == 0 || IsText(f.TypeOID):
	case slices.Contains(textless, f.TypeOID) || bytes.IndexFunc(dst[from:], func(r rune) bool { return r > 0x7f }) < 0:
		return dst, nil
	default:
		return dst, sqlerr.New(sqlerr.FeatureNotSupported, "column \"%s\" can be read in binary format in UTF8 only", f.Name).
			WithHint("SET client_encoding = 'UTF8'")
	}
	text, err := e.Charset.Encode(dst[from:])
	return append(dst[:from], text...), err
}
