package verify

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/bits"
	"strconv"

	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/change"
	"foreshadow/pgwire/encode"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
)

// shadowSide reads the shadow's rows of a piece in the primary's text format.
type shadowSide struct {
	store   *shadow.DB
	sql     string // columns c0, c1, ..., times
	columns int
	hash    hasher
}

// hashedRow is a row version, valid until the next one is read. A nil value is NULL, and times is the row's count.
type hashedRow struct {
	values [][]byte
	hash   uint64
	times  int64
}

// textSettings match those that capture pins for the stream.
var textSettings = map[string]string{"TimeZone": "UTC", "DateStyle": "ISO, YMD", "IntervalStyle": "postgres"}

func (s *shadowSide) rows(ctx context.Context, row func(*hashedRow)) error {
	rows, err := s.store.Query(ctx, history.Query{SQL: s.sql})
	if err != nil {
		return err
	}
	defer rows.Close()
	var r hashedRow
	return encode.TextRows(ctx, rows.Fields(), rows, textSettings, func(values [][]byte) {
		r.values = values[:s.columns]
		r.times, _ = strconv.ParseInt(string(values[s.columns]), 10, 64) // an integer column
		r.hash = s.hash.row(r.values)
		row(&r)
	})
}

// hashPrimary reads all rows of a table on which the primary cannot plan a query, and hashes them in the agent.
func hashPrimary(ctx context.Context, l *capture.TableSnapshot, t *capture.Table, row func(*hashedRow)) error {
	h := hasher{encoding: l.Encoding}
	r := hashedRow{values: make([][]byte, len(t.Relation.Columns)), times: 1}
	return l.ReadTable(ctx, t, func(values []change.Value) error {
		for i, v := range values {
			r.values[i] = v.Text
		}
		r.hash = h.row(r.values)
		row(&r)
		return nil
	})
}

// A row's hash is chained over its columns. Each column's text, prefixed with a NULL flag, is hashed with the previous
// hash as the seed. The function is PostgreSQL's hashtextextended, which is cheap and stable across versions, because
// hash partitioning depends on it.

// hashSQL returns the SQL for the hash of a column's value. It avoids IS NULL, which is true for a composite value
// whose fields are all NULL.
func hashSQL(column, seed, encoding string) string {
	text := fmt.Sprintf("concat(%s IS NOT DISTINCT FROM NULL, %[1]s)", quote.Ident(column))
	switch encoding {
	case "UTF8":
	// the shadow stores invalid UTF-8 as a backslash and three octal digits; compare all non-ASCII bytes like that
	case noEncoding:
		text = `replace(encode(convert_to(` + text + `, 'SQL_ASCII'), 'escape'), E'\\\\', E'\\')`
	default: // the server encoding differs from what is sent
		text = "encode(convert_to(" + text + ", 'UTF8'), 'hex')"
	}
	return fmt.Sprintf(`hashtextextended(%s COLLATE "C", %s)`, text, seed)
}

const noEncoding = "SQL_ASCII"

func rowSQL(columns []string, encoding string) string {
	sql := "0"
	for _, c := range columns {
		sql = hashSQL(c, sql, encoding)
	}
	return sql
}

// hasher computes the same hashes as hashSQL.
type hasher struct {
	encoding string
	buf      []byte
}

func (h *hasher) row(values [][]byte) (hash uint64) {
	for _, v := range values {
		hash = h.value(v, hash)
	}
	return hash
}

// value hashes a value in PostgreSQL's text format; nil is NULL.
func (h *hasher) value(text []byte, seed uint64) uint64 {
	h.buf = append(h.buf[:0], 't')
	if text != nil {
		h.buf = append(append(h.buf[:0], 'f'), text...)
	}
	switch h.encoding {
	case "UTF8":
		return hashBytes(h.buf, seed)
	case noEncoding:
		out := make([]byte, 0, len(h.buf))
		for _, c := range h.buf {
			if c < 0x80 {
				out = append(out, c)
			} else {
				out = fmt.Appendf(out, `\%03o`, c)
			}
		}
		return hashBytes(out, seed)
	}
	return hashBytes(hex.AppendEncode(nil, h.buf), seed)
}

// hashBytes is PostgreSQL's hash_bytes_extended on a little-endian machine, which is Bob Jenkins' lookup3.
func hashBytes(k []byte, seed uint64) uint64 {
	a := 0x9e3779b9 + uint32(len(k)) + 3923095
	b, c := a, a
	if seed != 0 {
		a, b = a+uint32(seed>>32), b+uint32(seed)
		a, b, c = mix(a, b, c)
	}
	for ; len(k) >= 12; k = k[12:] {
		a, b, c = mix(a+binary.LittleEndian.Uint32(k), b+binary.LittleEndian.Uint32(k[4:]),
			c+binary.LittleEndian.Uint32(k[8:]))
	}
	var rest [12]byte
	copy(rest[:8], k)
	if len(k) > 8 {
		copy(rest[9:], k[8:]) // the lowest byte of c is reserved for the length
	}
	b, c = final(a+binary.LittleEndian.Uint32(rest[:]), b+binary.LittleEndian.Uint32(rest[4:]),
		c+binary.LittleEndian.Uint32(rest[8:]))
	return uint64(b)<<32 | uint64(c)
}

func mix(a, b, c uint32) (uint32, uint32, uint32) {
	a = (a - c) ^ bits.RotateLeft32(c, 4)
	c += b
	b = (b - a) ^ bits.RotateLeft32(a, 6)
	a += c
	c = (c - b) ^ bits.RotateLeft32(b, 8)
	b += a
	a = (a - c) ^ bits.RotateLeft32(c, 16)
	c += b
	b = (b - a) ^ bits.RotateLeft32(a, 19)
	a += c
	c = (c - b) ^ bits.RotateLeft32(b, 4)
	b += a
	return a, b, c
}

func final(a, b, c uint32) (uint32, uint32) {
	c = (c ^ b) - bits.RotateLeft32(b, 14)
	a = (a ^ c) - bits.RotateLeft32(c, 11)
	b = (b ^ a) - bits.RotateLeft32(a, 25)
	c = (c ^ b) - bits.RotateLeft32(b, 16)
	a = (a ^ c) - bits.RotateLeft32(c, 4)
	b = (b ^ a) - bits.RotateLeft32(a, 14)
	c = (c ^ b) - bits.RotateLeft32(b, 24)
	return b, c
}
