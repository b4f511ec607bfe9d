package seed

import (
	"encoding/binary"

	"foreshadow/pgwire/encode"
	"foreshadow/sql/result"
	"foreshadow/sql/types"
)

// binaryOK reports whether a field can be sent in COPY's binary format. If one field cannot, because its type differs
// from the column's, the whole table is sent as text.
func binaryOK(f result.Field, c *column) bool {
	if f.TypeOID != c.base {
		return false
	}
	switch f.TypeOID {
	case types.Bool, types.Int2, types.Int4, types.Int8, types.OID, types.LSN, types.Float4, types.Float8, types.Bytea,
		types.Date, types.Time, types.Timestamp, types.TimestampTZ, types.Interval, types.UUID, types.Text,
		types.Varchar, types.BPChar, types.JSON, types.JSONB, types.Name:
		return true
	case types.Numeric:
		return types.Of(f.TypeOID, f.TypMod).Kind == result.Decimal
	}
	return false
}

// appendCopy appends the columns take of a batch as rows in COPY's text or binary format.
func appendCopy(buf []byte, b *result.Batch, take []int, fields []result.Field, isBinary bool) ([]byte, error) {
	if b.Len == 0 { // an empty batch may have no columns
		return buf, nil
	}
	values := make([]encode.ValueFunc, len(take))
	var err error
	for n, i := range take {
		if values[n], err = encode.Values(&b.Columns[i], fields[i], isBinary); err != nil {
			return nil, err
		}
	}
	if isBinary {
		return appendBinary(buf, b, take, values)
	}
	return appendText(buf, b, take, values)
}

func appendBinary(buf []byte, b *result.Batch, take []int, values []encode.ValueFunc) (_ []byte, err error) {
	for r := range b.Len {
		buf = binary.BigEndian.AppendUint16(buf, uint16(len(take)))
		for n, i := range take {
			at := len(buf)
			buf = append(buf, 0xff, 0xff, 0xff, 0xff) // the length of NULL
			if b.Columns[i].Null(r) {
				continue
			}
			if buf, err = values[n](buf, r); err != nil {
				return nil, err
			}
			binary.BigEndian.PutUint32(buf[at:], uint32(len(buf)-at-4))
		}
	}
	return buf, nil
}

func appendText(buf []byte, b *result.Batch, take []int, values []encode.ValueFunc) (_ []byte, err error) {
	var text []byte
	for r := range b.Len {
		for n, i := range take {
			if n > 0 {
				buf = append(buf, '\t')
			}
			if b.Columns[i].Null(r) {
				buf = append(buf, '\\', 'N')
				continue
			}
			if text, err = values[n](text[:0], r); err != nil {
				return nil, err
			}
			for _, ch := range text {
				if escape := copyEscapes[ch]; escape != 0 {
					buf, ch = append(buf, '\\'), escape
				}
				buf = append(buf, ch)
			}
		}
		buf = append(buf, '\n')
	}
	return buf, nil
}

var copyEscapes = [256]byte{'\\': '\\', '\n': 'n', '\r': 'r', '\t': 't'}
