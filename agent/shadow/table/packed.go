package table

import (
	"encoding/binary"
	"errors"

	"foreshadow/agent/shadow/change"
)

// Packed is a row in the exact form in which the log and the pending changes hold it: for each value its state and, if it is
// set, its length and text. It takes a fraction of the memory of a list of values, and has no pointers for the garbage
// collector to follow. nil is no row; one without columns is empty.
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

// keyOf makes a map key of some columns' values; no columns means all of them.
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

// key appends what keyOf gives of the row. The columns are in ascending order.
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

// first tells where the first value's text begins and ends; end is 0 if it is cut off.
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
			return nil, errors.New("read journal: a stored row is cut off")
		}
		v := change.Value{State: change.State(p[0])}
		if v.State == change.Set {
			v.Text = p[begin:end:end]
		}
		row, p = append(row, v), p[end:]
	}
	return row, nil
}

// PackedIn is the row in a value that a query gave, which may be NULL.
func PackedIn(v any) Packed {
	s, ok := v.(string)
	if !ok {
		return nil
	}
	return append(Packed{}, s...)
}

// Values gives the row's values, nil for no row.
func (p Packed) Values() ([]change.Value, error) {
	if p == nil {
		return nil, nil
	}
	return Unpack([]change.Value{}, p)
}
