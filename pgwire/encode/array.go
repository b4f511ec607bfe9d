package encode

import (
	"bytes"
	"encoding/binary"
	"strconv"

	"github.com/jackc/pgx/v5/pgtype"

	"foreshadow/sql/sqlerr"
)

// maxDimensions is PostgreSQL's limit.
const maxDimensions = 6

func malformedText(what string) error {
	return sqlerr.New(sqlerr.Internal, "a %s is not written as PostgreSQL writes it", what)
}

// appendArray converts an array from text to binary format, keeping dimensions and lower bounds.
func appendArray(m *pgtype.Map, dst []byte, element uint32, text []byte) (_ []byte, err error) {
	var bounds [][]byte // "lower:upper" of each dimension, if a lower bound is not 1
	if bytes.HasPrefix(text, []byte("[")) {
		var all []byte
		all, text, _ = bytes.Cut(text, []byte("="))
		bounds = bytes.Split(bytes.Trim(all, "[]"), []byte("]["))
	}

	values, lengths, ok := readArray(text)
	if !ok || bounds != nil && len(bounds) != len(lengths) {
		return dst, malformedText("array")
	}
	if len(values) == 0 {
		lengths = nil
	}

	dst = appendWords(dst, uint32(len(lengths)), 0, element)
	hasNullAt := len(dst) - 5
	for i, length := range lengths {
		lower := int64(1)
		if bounds != nil {
			digits, _, _ := bytes.Cut(bounds[i], []byte(":"))
			if lower, err = strconv.ParseInt(string(digits), 10, 32); err != nil {
				return dst, malformedText("array")
			}
		}
		dst = appendWords(dst, length, uint32(lower))
	}

	for _, v := range values {
		if v == nil {
			dst[hasNullAt] = 1
			dst = append(dst, 0xff, 0xff, 0xff, 0xff)
		} else if dst, err = appendSized(m, dst, element, v); err != nil {
			return dst, err
		}
	}
	return dst, nil
}

func appendWords(dst []byte, words ...uint32) []byte {
	for _, w := range words {
		dst = binary.BigEndian.AppendUint32(dst, w)
	}
	return dst
}

func appendSized(m *pgtype.Map, dst []byte, oid uint32, text []byte) ([]byte, error) {
	at := len(dst)
	out, err := appendBinary(m, append(dst, 0, 0, 0, 0), oid, text)
	if err != nil {
		return dst, err
	}
	binary.BigEndian.PutUint32(out[at:], uint32(len(out)-at-4))
	return out, nil
}

// readArray returns the elements between an array's braces, with nil for NULL, and the length of each dimension.
func readArray(text []byte) (values [][]byte, lengths []uint32, ok bool) {
	depth := 0
	for len(text) > 0 {
		c, size := text[0], 1
		if depth == 0 && (c != '{' || lengths != nil) || depth == maxDimensions && c == '{' {
			return nil, nil, false
		}
		if depth > 0 && c != ',' && c != '}' {
			lengths[depth-1]++
		}

		switch c {
		case '{':
			lengths = append(lengths[:depth], 0)
			depth++
		case '}':
			depth--
		case ',':
		default:
			var v []byte
			v, size = readElement(text)
			values = append(values, v)
		}
		text = text[size:]
	}
	return values, lengths, depth == 0 && lengths != nil
}

// readElement returns the element at the start of text and its size. An unterminated element takes all of text.
func readElement(text []byte) (value []byte, size int) {
	if text[0] != '"' {
		if size = bytes.IndexAny(text, ",}"); size < 0 {
			return nil, len(text)
		}
		if string(text[:size]) == "NULL" {
			return nil, size
		}
		return text[:size], size
	}
	value = []byte{}
	for size = 1; size < len(text)-1 && text[size] != '"'; size++ {
		if text[size] == '\\' {
			size++
		}
		value = append(value, text[size])
	}
	return value, min(size+1, len(text))
}
