package engine

import (
	"bytes"
	"encoding/binary"

	"foreshadow/sql/rewrite"
)

// lineWriter writes rows as PostgreSQL's COPY TO does.
type lineWriter struct {
	format rewrite.CopyOut
	force  []bool // columns that FORCE_QUOTE names
	names  [][]byte
}

// rowHead is the size of a DataRow header: type, length and column count.
const rowHead = 1 + 4 + 2

// row converts a DataRow message. In the binary format, it only strips the type and length.
func (w *lineWriter) row(message []byte) []byte {
	if w.format.Binary {
		return bytes.Clone(message[1+4:])
	}
	line := make([]byte, 0, len(message))
	rest := message[rowHead:]
	for i := range w.force {
		if i > 0 {
			line = append(line, w.format.Delimiter...)
		}
		n := int32(binary.BigEndian.Uint32(rest))
		rest = rest[4:]
		if n < 0 {
			line = append(line, w.format.Null...)
			continue
		}
		line = w.value(line, rest[:n], w.force[i])
		rest = rest[n:]
	}
	return append(line, '\n')
}

// head returns the header line.
func (w *lineWriter) head() []byte {
	var line []byte
	for i, name := range w.names {
		if i > 0 {
			line = append(line, w.format.Delimiter...)
		}
		line = w.value(line, name, false)
	}
	return append(line, '\n')
}

var controls = map[byte]byte{'\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't', '\v': 'v'}

func (w *lineWriter) value(line, v []byte, force bool) []byte {
	if w.format.CSV {
		return w.quoted(line, v, force)
	}
	for _, c := range v {
		if letter, ok := controls[c]; ok {
			line = append(line, '\\', letter)
			continue
		}
		if c == '\\' || c == w.format.Delimiter[0] {
			line = append(line, '\\')
		}
		line = append(line, c)
	}
	return line
}

// quoted writes a CSV value, with quotes where necessary.
func (w *lineWriter) quoted(line, v []byte, force bool) []byte {
	f := w.format
	if !force && string(v) != f.Null && !bytes.ContainsAny(v, f.Delimiter+f.Quote+"\r\n") &&
		!(len(w.names) == 1 && string(v) == `\.`) {
		return append(line, v...)
	}
	line = append(line, f.Quote[0])
	for _, c := range v {
		if c == f.Quote[0] || c == f.Escape[0] {
			line = append(line, f.Escape[0])
		}
		line = append(line, c)
	}
	return append(line, f.Quote[0])
}

// The binary format begins with a signature and empty flags and header extension, and ends with a column count of -1.
const (
	binaryHead = "PGCOPY\n\xff\r\n\x00" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00"
	binaryTail = "\xff\xff"
)
