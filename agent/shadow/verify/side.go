package verify

import (
	"context"
	"encoding/binary"
	"errors"
	"io"

	"foreshadow/agent/shadow"
	"foreshadow/pgwire/encode"
	"foreshadow/sql/history"
)

// shadowSide reads the shadow's rows of a piece in the primary's text format.
type shadowSide struct {
	store   *shadow.DB
	sql     string // columns c0, c1, ..., times
	columns int
	hash    hasher
}

// shadowRow is a row version, valid until the next one is read. A nil value is NULL, and times is the row's count.
type shadowRow struct {
	values [][]byte
	hash   uint64
	times  int64
}

// textSettings match those that capture pins for the stream.
func textSettings() (*encode.Settings, error) {
	return encode.ParseSettings(map[string]string{"TimeZone": "UTC", "DateStyle": "ISO, YMD",
		"IntervalStyle": "postgres"})
}

func (s *shadowSide) rows(ctx context.Context, row func(*shadowRow)) error {
	rows, err := s.store.Query(ctx, history.Query{SQL: s.sql})
	if err != nil {
		return err
	}
	defer rows.Close()
	e, err := encode.New(rows.Fields(), nil, textSettings)
	if err != nil {
		return err
	}
	r := &shadowRow{values: make([][]byte, s.columns)}
	var buf []byte
	for {
		b, err := rows.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := e.Batch(b); err != nil {
			return err
		}
		for i := range b.Len {
			if buf, err = e.AppendRow(buf[:0], b, i); err != nil {
				return err
			}
			r.times = b.Columns[s.columns].Ints[i]
			s.parse(r, buf[7:])
			row(r)
		}
	}
}

// parse reads the values from the body of a DataRow message and computes the row's hash.
func (s *shadowSide) parse(r *shadowRow, b []byte) {
	r.hash = 0
	for i := range r.values {
		n := int32(binary.BigEndian.Uint32(b))
		b = b[4:]
		r.values[i] = nil
		if n >= 0 {
			r.values[i] = b[:n:n]
			b = b[n:]
		}
		r.hash = s.hash.value(r.values[i], r.hash)
	}
}
