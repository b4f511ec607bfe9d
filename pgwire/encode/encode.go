// Package encode converts columnar batches to DataRow messages in text and binary format. It does no I/O.
// A value that cannot be written exactly is an error.
package encode

import (
	"encoding/binary"
	"encoding/hex"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"foreshadow/pgwire/charset"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// appendFunc appends the value in row i of a column, without its length.
type appendFunc func(e *Encoder, dst []byte, c *result.Column, i int) ([]byte, error)

// Encoder encodes the rows of one result. It is not safe for concurrent use.
type Encoder struct {
	Apart   bool             // AppendRow defers huge values to Complete
	Charset *charset.Charset // of the client; nil for UTF-8

	fields   []result.Field
	formats  []int16
	settings func() (*Settings, error)

	set   *Settings
	zone  zone
	kinds []result.Kind
	funcs []appendFunc
	types *pgtype.Map

	deferred []deferredValue // deferred values of the last row
	size     int             // their encoded size
}

const hintText = "Ask for this column in text format, or cast it to text."

// huge is the size from which a value is streamed instead of buffered.
const huge = 1 << 20

// deferredValue is a deferred value and its offset in the buffer. digits means that it is sent in hex.
type deferredValue struct {
	at     int
	value  []byte
	digits bool
}

// New returns an encoder. formats is as in a Bind message: none means text, and one applies to all columns. settings is
// called once, when first needed.
func New(fields []result.Field, formats []int16, settings func() (*Settings, error)) (*Encoder, error) {
	all, err := Formats(formats, len(fields))
	if err != nil {
		return nil, err
	}
	return &Encoder{fields: fields, formats: all, settings: settings}, nil
}

// Formats expands the format codes of a Bind message to one for each of n columns.
func Formats(formats []int16, n int) ([]int16, error) {
	if len(formats) > 1 && len(formats) != n {
		return nil, sqlerr.New(sqlerr.ProtocolViolation,
			"bind message has %d result formats but query has %d columns", len(formats), n)
	}
	for _, f := range formats {
		if f != 0 && f != 1 {
			return nil, sqlerr.New(sqlerr.InvalidParameterValue, "unsupported format code: %d", f)
		}
	}
	all := make([]int16, n)
	if len(formats) == 1 {
		return slices.Repeat(formats, n), nil
	}
	copy(all, formats)
	return all, nil
}

// Batch selects the encoders for a batch's columns. Call it before AppendRow.
func (e *Encoder) Batch(b *result.Batch) error {
	if len(b.Columns) != len(e.fields) {
		return sqlerr.New(sqlerr.Internal, "a batch has %d columns where %d were announced", len(b.Columns), len(e.fields))
	}
	if e.funcs == nil {
		e.kinds = make([]result.Kind, len(e.fields))
		e.funcs = make([]appendFunc, len(e.fields))
	}
	for i := range b.Columns {
		kind := b.Columns[i].Kind
		if e.funcs[i] != nil && e.kinds[i] == kind {
			continue
		}
		f, err := e.pick(kind, e.fields[i], e.formats[i])
		if err != nil {
			return err
		}
		e.kinds[i], e.funcs[i] = kind, f
	}
	return nil
}

func (e *Encoder) pick(kind result.Kind, f result.Field, format int16) (appendFunc, error) {
	if kind == result.Encoded {
		return encoded, nil
	}
	if e.set == nil {
		set, err := e.settings()
		if err != nil {
			return nil, err
		}
		e.set, e.zone = set, zone{loc: set.Location}
	}
	if format == 0 {
		return pickText(kind, f)
	}
	if fn := pickBinary(kind, f); fn != nil {
		return fn, nil
	}
	return nil, sqlerr.New(sqlerr.FeatureNotSupported, "column %q of type %d cannot be sent in binary format",
		f.Name, f.TypeOID).WithHint(hintText)
}

// ValueFunc appends the value in row i of a column, which must not be NULL. It is not safe for concurrent use.
type ValueFunc func(dst []byte, i int) ([]byte, error)

// Values returns the ValueFunc of a column, for use outside a session. Text has the default styles and is in UTC.
func Values(c *result.Column, f result.Field, isBinary bool) (ValueFunc, error) {
	e := &Encoder{set: &Settings{Location: time.UTC}, zone: zone{loc: time.UTC}}
	var format int16
	if isBinary {
		format = 1
	}
	value, err := e.pick(c.Kind, f, format)
	return func(dst []byte, i int) ([]byte, error) { return value(e, dst, c, i) }, err
}

// AppendRow appends row i of the batch as a DataRow message.
func (e *Encoder) AppendRow(dst []byte, b *result.Batch, i int) ([]byte, error) {
	start := len(dst)
	e.deferred, e.size = e.deferred[:0], 0
	dst = append(dst, 'D', 0, 0, 0, 0)
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(b.Columns)))
	for k := range b.Columns {
		c := &b.Columns[k]
		if c.Null(i) {
			dst = append(dst, 0xff, 0xff, 0xff, 0xff)
			continue
		}
		at, before := len(dst), e.size
		dst = append(dst, 0, 0, 0, 0)
		var err error
		if dst, err = e.funcs[k](e, dst, c, i); err != nil {
			return dst[:start], err
		}
		if e.Charset != nil {
			if dst, err = e.translate(dst, at+4, k); err != nil {
				return dst[:start], err
			}
		}
		binary.BigEndian.PutUint32(dst[at:], uint32(len(dst)-at-4+e.size-before))
	}

	length := len(dst) + e.size - start - 1
	if length > math.MaxInt32 {
		return dst[:start], sqlerr.New(sqlerr.ProgramLimitExceeded, "a row is longer than a protocol message can be")
	}
	binary.BigEndian.PutUint32(dst[start+1:], uint32(length))
	return dst, nil
}

// deferValue defers a huge value to Complete, if e.Apart is set, and reports whether it did.
func (e *Encoder) deferValue(dst, value []byte, digits bool) bool {
	if !e.Apart || len(value) < huge {
		return false
	}
	e.deferred = append(e.deferred, deferredValue{len(dst), value, digits})
	e.size += len(value)
	if digits {
		e.size += len(value)
	}
	return true
}

// Complete must follow AppendRow. If values were deferred, it writes buf with the values inserted, in chunks, and
// returns an empty buf.
func (e *Encoder) Complete(buf []byte, write func([]byte) error) ([]byte, error) {
	if len(e.deferred) == 0 {
		return buf, nil
	}
	from := 0
	var digits []byte
	for _, v := range e.deferred {
		if err := write(buf[from:v.at]); err != nil {
			return buf[:0], err
		}
		from = v.at
		for piece := range slices.Chunk(v.value, 32<<10) {
			if v.digits {
				digits = hex.AppendEncode(digits[:0], piece)
				piece = digits
			}
			if err := write(piece); err != nil {
				return buf[:0], err
			}
		}
	}
	return buf[:0], write(buf[from:])
}

// encoded appends a value that is already in wire format.
func encoded(e *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	if e.deferValue(dst, c.Bytes[i], false) {
		return dst, nil
	}
	return append(dst, c.Bytes[i]...), nil
}
