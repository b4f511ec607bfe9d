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

// Store returns a table's rows at an LSN, as seed.Store does.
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
	nulls  []bool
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
	if c.method == Null {
		m.nulls = slices.Grow(m.nulls[:0], n)[:n]
		for i := range m.nulls {
			m.nulls[i] = true
		}
		return cleared(in, m.nulls), nil
	}
	if in.Kind == result.Text {
		out.Bytes = m.maskBytes(in, n, func(dst, v []byte) []byte { return c.mask(p, dst, v) })
		return out, nil
	}
	if c.keepsForm() && !c.array {
		switch {
		case in.Ints != nil && in.Kind != result.Bool:
			if f := integerMask(p, in); f != nil {
				m.ints = masked(m.ints, in.Ints, n, in, f)
				out.Ints = m.ints
				return out, nil
			}
		case in.Kind == result.Float:
			size := c.floatSize()
			m.floats = masked(m.floats, in.Floats, n, in, func(v float64) float64 { return p.float(v, size) })
			out.Floats = m.floats
			return out, nil
		case in.Kind == result.Bytea:
			out.Bytes = m.maskBytes(in, n, p.bytes)
			return out, nil
		case in.Kind == result.UUID:
			out.Bytes = m.maskBytes(in, n, p.binaryUUID)
			return out, nil
		}
	}
	return c.maskAsText(p, in, n)
}

// cleared returns a column of NULLs. As a precaution, it does not share the original values.
func cleared(in *result.Column, nulls []bool) result.Column {
	n := len(nulls)
	out := result.Column{Kind: in.Kind, Scale: in.Scale, Nulls: nulls}
	switch in.Kind {
	case result.Float:
		out.Floats = make([]float64, n)
	case result.Interval:
		out.Intervals = make([]result.Span, n)
	case result.Text, result.Bytea, result.UUID:
		out.Bytes = make([][]byte, n)
	default:
		out.Ints = make([]int64, n)
	}
	return out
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

func masked[T any](out, in []T, n int, c *result.Column, f func(T) T) []T {
	out = out[:0]
	for i, v := range in[:n] {
		if !c.Null(i) {
			v = f(v)
		}
		out = append(out, v)
	}
	return out
}

// integerMask returns the masking function for a column that is represented as integers, or nil.
func integerMask(p *permuter, in *result.Column) func(int64) int64 {
	switch in.Kind {
	case result.Int:
		return p.integer
	case result.Date:
		return p.date
	case result.Time:
		return p.timeOfDay
	case result.Timestamp:
		return p.timestamp
	case result.Decimal:
		if in.Scale == 0 {
			return p.integer
		}
	}
	return nil
}
