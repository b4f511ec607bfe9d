package capture

import (
	"bytes"
	"encoding/binary"
	"errors"

	"foreshadow/agent/shadow/change"
)

// tuples parses a binary COPY. A row's values are valid until the next row.
type tuples struct {
	messages   *messages // source of the data
	row        func([]change.Value) error
	values     []change.Value
	states     []change.State // per column, the state of non-NULL values
	rest       []byte         // an incomplete row
	headerRead bool
}

// signature begins a binary COPY; flags and the length of a header extension follow.
var signature = []byte("PGCOPY\n\xff\r\n\x00")

var errTuple = errors.New("invalid binary COPY data")

// Write accepts the COPY data in pieces of any size.
func (t *tuples) Write(p []byte) (int, error) {
	n := len(p)
	p = t.messages.payload(p)
	if len(t.rest) > 0 {
		t.rest = append(t.rest, p...)
		p = t.rest
	}
	for {
		used, err := t.next(p)
		if err != nil {
			return 0, err
		}
		if used == 0 {
			break
		}
		p = p[used:]
	}
	t.rest = append(t.rest[:0], p...)
	return n, nil
}

// next parses the header or one row, and returns its length, or 0 if it is incomplete.
func (t *tuples) next(b []byte) (used int, err error) {
	if !t.headerRead {
		return t.header(b)
	}
	if len(b) < 2 {
		return 0, nil
	}
	count := int(int16(binary.BigEndian.Uint16(b)))
	if count == -1 { // trailer
		return 2, nil
	}
	if count != len(t.values) {
		return 0, errTuple
	}
	at := 2
	for i := range t.values {
		if len(b)-at < 4 {
			return 0, nil
		}
		size := int(int32(binary.BigEndian.Uint32(b[at:])))
		at += 4
		if size < 0 {
			t.values[i] = change.Value{}
			continue
		}
		if len(b)-at < size {
			return 0, nil
		}
		t.values[i] = change.Value{State: t.states[i], Text: b[at : at+size : at+size]}
		at += size
	}
	return at, t.row(t.values)
}

func (t *tuples) header(b []byte) (int, error) {
	n := len(signature) + 8
	if len(b) < n {
		return 0, nil
	}
	if !bytes.HasPrefix(b, signature) {
		return 0, errTuple
	}
	n += int(binary.BigEndian.Uint32(b[n-4:]))
	if len(b) < n {
		return 0, nil
	}
	t.headerRead = true
	return n, nil
}
