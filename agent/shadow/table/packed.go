package table

import (
	"encoding/binary"
	"errors"

	"foreshadow/agent/shadow/change"
)

// Packed is a row as stored in the change log and the pending changes: each value's state and, if it is set, its length
// and text. It is much smaller than a slice of values, and has no pointers for the garbage collector to scan. nil means
// no row; a row without columns is empty.
type Packed []byte

// PackRow appends a row's values.
func PackRow(b []byte, row []change.Value) Packed {
	for i := range row {
		b = packValue(b, &row[i])
	}
	return b
}

func packValue(b []byte, v *change.Value) []byte {
	b = append(b, byte(v.State))
	if v.State == change.Set {
		b = binary.AppendUvarint(b, uint64(len(v.Text)))
		b = append(b, v.Text...)
	}
	return b
}

// keyOf returns a map key for the given columns (nil = all).
func keyOf(row []change.Value, cols []int) string {
	if cols == nil {
		return string(PackRow(nil, row))
	}
	var b []byte
	for _, i := range cols {
		b = packValue(b, &row[i])
	}
	return string(b)
}

// key appends the row's keyOf. cols must be ascending.
func (p Packed) key(b []byte, cols []int) []byte {
	if cols == nil {
		return append(b, p...)
	}
	for i := 0; len(cols) > 0 && len(p) > 0; i++ {
		_, end := p.first()
		if end == 0 {
			break
		}
		if i == cols[0] {
			b, cols = append(b, p[:end]...), cols[1:]
		}
		p = p[end:]
	}
	return b
}

// first returns the bounds of the first value's text. end is 0 if the value is truncated.
func (p Packed) first() (begin, end int) {
	if change.State(p[0]) != change.Set {
		return 1, 1
	}
	n, w := binary.Uvarint(p[1:])
	if w <= 0 || uint64(len(p)-1-w) < n {
		return 0, 0
	}
	return 1 + w, 1 + w + int(n)
}

// Unpack appends the values of a packed row, which point into it.
func Unpack(row []change.Value, p Packed) ([]change.Value, error) {
	for len(p) > 0 {
		begin, end := p.first()
		if end == 0 {
			return nil, errors.New("read journal: a stored row is truncated")
		}
		v := change.Value{State: change.State(p[0])}
		if v.State == change.Set {
			v.Text = p[begin:end:end]
		}
		row, p = append(row, v), p[end:]
	}
	return row, nil
}

// PackedIn returns the row in a query result value, or nil for NULL.
func PackedIn(v any) Packed {
	s, ok := v.(string)
	if !ok {
		return nil
	}
	return append(Packed{}, s...)
}

// Values returns the row's values, or nil if there is no row.
func (p Packed) Values() ([]change.Value, error) {
	if p == nil {
		return nil, nil
	}
	return Unpack([]change.Value{}, p)
}
