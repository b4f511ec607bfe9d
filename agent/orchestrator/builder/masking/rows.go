package masking

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"

	"foreshadow/agent/shadow/change"
	"foreshadow/pgwire/encode"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// Store returns a table's rows at an LSN, as seed.Store does; 0 means now.
type Store interface {
	Rows(ctx context.Context, oid uint32, asOf history.LSN) (result.Rows, error)
}

// Store wraps source so that it returns only masked rows. relations must be the source's relations. The store returns
// an error for any other relation, and for a column that is not in the plan.
func (m *Masker) Store(source Store, relations []change.Relation) Store {
	if m.off {
		return source
	}
	names := map[uint32]string{}
	for _, r := range relations {
		names[r.OID] = r.Schema + "." + r.Name
	}
	return maskedStore{m, source, names}
}

type maskedStore struct {
	masker *Masker
	source Store
	names  map[uint32]string
}

func (s maskedStore) Rows(ctx context.Context, oid uint32, asOf history.LSN) (result.Rows, error) {
	name, ok := s.names[oid]
	if !ok {
		return nil, sqlerr.New(sqlerr.UndefinedTable, "relation with OID %d is not in the masking plan", oid)
	}
	rows, err := s.source.Rows(ctx, oid, asOf)
	if err != nil {
		return nil, err
	}

	out := &maskedRows{Rows: rows, worker: s.masker.worker(), masker: s.masker}
	for _, f := range rows.Fields() {
		c, err := s.masker.column(name, f.Name)
		if s.masker.strict && s.masker.tables[name][f.Name] == nil && slices.Contains(textOIDs, f.TypeOID) {
			err = unplanned(name, f.Name)
		}
		// If columns swapped names, capture and the plan may disagree on which column a name refers to.
		if id := s.masker.ids[name+"."+f.Name]; id.Table != 0 && f.TableOID != 0 &&
			(id.Table != f.TableOID || f.AttNum != 0 && id.Number != int16(f.AttNum)) {
			err = unplanned(name, f.Name)
		}
		if err != nil {
			_ = rows.Close()
			return nil, err
		}
		out.columns = append(out.columns, c)
	}
	out.memory = make([]columnBuffers, len(out.columns))
	return out, nil
}

// textOIDs lists text-like types. Under strict masking, the plan covers every column of these types, unless the
// column's type changed after planning.
var textOIDs = []uint32{types.Text, types.Varchar, types.BPChar, types.Name, types.JSON, types.JSONB, types.Bytea,
	types.TextArray}

type maskedRows struct {
	result.Rows
	masker  *Masker
	worker  *permuter
	columns []*Column // nil for unmasked columns
	batch   result.Batch
	memory  []columnBuffers
}

// columnBuffers holds one column's buffers. They are reused because a batch is valid only until the next one.
type columnBuffers struct {
	ints   []int64
	floats []float64
	bytes  [][]byte
	text   []byte
}

// Close implements result.Rows.
func (r *maskedRows) Close() error {
	if r.worker != nil {
		r.masker.workers.Put(r.worker)
		r.worker = nil
	}
	return r.Rows.Close()
}

// Next implements result.Rows.
func (r *maskedRows) Next(ctx context.Context) (*result.Batch, error) {
	batch, err := r.Rows.Next(ctx)
	if err != nil {
		return nil, err
	}
	if r.worker == nil {
		return nil, fmt.Errorf("read masked rows: closed")
	}
	r.batch = result.Batch{Len: batch.Len, Columns: append(r.batch.Columns[:0], batch.Columns...)}
	for i, c := range r.columns {
		if c == nil {
			continue
		}
		masked, err := c.column(r.worker, &batch.Columns[i], batch.Len, &r.memory[i])
		if err != nil {
			return nil, fmt.Errorf("mask column %q: %w", c.Name, err)
		}
		r.batch.Columns[i] = masked
	}
	return &r.batch, nil
}

func (c *Column) column(p *permuter, in *result.Column, n int, m *columnBuffers) (result.Column, error) {
	out := result.Column{Kind: in.Kind, Scale: in.Scale, Nulls: in.Nulls}
	switch {
	case c.method == Null:
		return emptyLike(in, slices.Repeat([]bool{true}, n), n), nil
	case in.Kind == result.Text:
		out.Bytes = m.maskBytes(in, n, func(dst, v []byte) []byte { return c.mask(p, dst, v) })
	case !c.keepsForm() || c.array:
		return c.maskAsText(p, in, n)
	case in.Kind == result.Int, in.Kind == result.Decimal && in.Scale == 0 && in.Ints != nil:
		out.Ints = masked(&m.ints, in.Ints[:n], in, p.integer)
	case in.Kind == result.Date:
		out.Ints = masked(&m.ints, in.Ints[:n], in, p.date)
	case in.Kind == result.Time:
		out.Ints = masked(&m.ints, in.Ints[:n], in, p.timeOfDay)
	case in.Kind == result.Timestamp:
		out.Ints = masked(&m.ints, in.Ints[:n], in, p.timestamp)
	case in.Kind == result.Float:
		out.Floats = masked(&m.floats, in.Floats[:n], in, func(v float64) float64 { return p.float(v, c.floatSize()) })
	case in.Kind == result.Bytea:
		out.Bytes = m.maskBytes(in, n, p.bytes)
	case in.Kind == result.UUID:
		out.Bytes = m.maskBytes(in, n, p.binaryUUID)
	default:
		return c.maskAsText(p, in, n)
	}
	return out, nil
}

// maskBytes masks the first n values of a column into the buffers.
func (m *columnBuffers) maskBytes(in *result.Column, n int, mask func(dst, v []byte) []byte) [][]byte {
	m.text, m.bytes = m.text[:0], m.bytes[:0]
	for i, v := range in.Bytes[:n] {
		start := len(m.text)
		if !in.Null(i) {
			m.text = mask(m.text, v)
		}
		m.bytes = append(m.bytes, m.text[start:len(m.text):len(m.text)])
	}
	return m.bytes
}

func (p *permuter) binaryUUID(dst, v []byte) []byte {
	var text [36]byte
	start := len(dst)
	dst = p.text(dst, encode.AppendUUID(text[:0], v))
	digits := slices.DeleteFunc(dst[start:], func(b byte) bool { return b == '-' })
	n, _ := hex.Decode(dst[start:], digits)
	return dst[:start+n]
}

// masked applies f to the values of c that are not NULL, and returns the results in the buffer.
func masked[T any](buffer *[]T, values []T, c *result.Column, f func(T) T) []T {
	*buffer = append((*buffer)[:0], values...)
	for i, v := range values {
		if !c.Null(i) {
			(*buffer)[i] = f(v)
		}
	}
	return *buffer
}
