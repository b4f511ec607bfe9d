package seed

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/pgwire/encode"
	"foreshadow/sql/result"
	"foreshadow/sql/types"
)

// encoder reads captured rows as the data of a COPY.
type encoder struct {
	ctx      context.Context
	rows     result.Rows
	fields   []result.Field
	take     []int // indexes of the fields that the table has
	binary   bool
	progress func(rows int)
	buf      []byte
	sent     int   // bytes of buf that were read
	err      error // returned once buf is read; io.EOF after the last row
}

// newEncoder matches fields and columns by name. Generated and excluded columns are left out.
func newEncoder(ctx context.Context, rows result.Rows, place dataset.Relation) (*encoder, []string) {
	e := &encoder{ctx: ctx, rows: rows, fields: rows.Fields(), binary: true}
	var columns []string
	for i, f := range e.fields {
		if c, ok := place.Columns[f.Name]; ok && !c.Generated && !c.Excluded {
			e.take = append(e.take, i)
			columns = append(columns, c.Ident())
			e.binary = e.binary && binaryOK(f, c)
		}
	}
	return e, columns
}

// start chooses the format and encodes the first batch. Only a batch shows whether a column arrives as text.
func (e *encoder) start() {
	batch, err := e.rows.Next(e.ctx)
	for _, i := range e.take {
		if f := e.fields[i]; err == nil && batch.Columns[i].Kind != types.Of(f.TypeOID, f.TypMod).Kind {
			e.binary = false
		}
	}
	if e.binary {
		e.buf = []byte("PGCOPY\n\xff\r\n\x00\x00\x00\x00\x00\x00\x00\x00\x00")
	}
	e.encode(batch, err)
}

func (e *encoder) Read(p []byte) (int, error) {
	for e.sent == len(e.buf) {
		if e.err != nil {
			return 0, e.err
		}
		e.buf = e.buf[:0]
		e.sent = 0
		e.encode(e.rows.Next(e.ctx))
	}
	n := copy(p, e.buf[e.sent:])
	e.sent += n
	return n, nil
}

// encode appends a result of Rows.Next to the buffer.
func (e *encoder) encode(batch *result.Batch, err error) {
	switch {
	case errors.Is(err, io.EOF):
		e.err = io.EOF
		if e.binary {
			e.buf = append(e.buf, 0xff, 0xff)
		}
	case err != nil:
		e.err = fmt.Errorf("read captured rows: %w", err)
	default:
		e.buf, e.err = appendCopy(e.buf, batch, e.take, e.fields, e.binary)
		e.progress(batch.Len)
	}
}

// binaryOK reports whether a field can be sent in COPY's binary format. If one field cannot, because its type differs
// from the column's, the whole table is sent as text.
func binaryOK(f result.Field, c *dataset.Column) bool {
	if f.TypeOID != c.Base {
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
					buf = append(buf, '\\')
					ch = escape
				}
				buf = append(buf, ch)
			}
		}
		buf = append(buf, '\n')
	}
	return buf, nil
}

var copyEscapes = [256]byte{'\\': '\\', '\n': 'n', '\r': 'r', '\t': 't'}
