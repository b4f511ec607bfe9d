package table

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"unicode/utf8"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/types"
)

// JSONColumn describes how a column is rendered in the change log's JSON.
type JSONColumn struct {
	name []byte // with quotes, colon and space
	form jsonForm
}

type jsonForm uint8

const (
	jsonString  jsonForm = iota
	jsonNumber           // unquoted, except for NaN and infinity
	jsonBoolean          // t or f
	jsonRaw              // already JSON
)

// JSONColumns prepares a relation's columns for AppendJSON.
func JSONColumns(rel *change.Relation) []JSONColumn {
	cols := make([]JSONColumn, len(rel.Columns))
	for i, c := range rel.Columns {
		cols[i].name = append(AppendJSONString(nil, []byte(c.Name)), ": "...)
		switch c.TypeOID {
		case types.Bool:
			cols[i].form = jsonBoolean
		case types.Int2, types.Int4, types.Int8, types.OID, types.Float4, types.Float8, types.Numeric:
			cols[i].form = jsonNumber
		case types.JSON, types.JSONB:
			cols[i].form = jsonRaw
		}
	}
	return cols
}

// AppendJSON appends a row as jsonb_build_object would print it, but in column order. only selects the columns; nil
// means all. Unknown values are omitted.
func AppendJSON(b []byte, cols []JSONColumn, row []change.Value, only []int) []byte {
	start, n := len(b), len(row)
	if only != nil {
		n = len(only)
	}
	b = append(b, '{')
	for k := range n {
		i := k
		if only != nil {
			i = only[k]
		}
		if row[i].State != change.Set && row[i].State != change.Null {
			continue
		}
		if len(b) > start+1 {
			b = append(b, ", "...)
		}
		b = appendValue(append(b, cols[i].name...), cols[i].form, row[i])
	}
	return append(b, '}')
}

func appendValue(b []byte, form jsonForm, v change.Value) []byte {
	switch {
	case v.State == change.Null:
		return append(b, "null"...)
	case form == jsonBoolean && string(v.Text) == "t":
		return append(b, "true"...)
	case form == jsonBoolean:
		return append(b, "false"...)
	case form == jsonRaw:
		return append(b, bytes.TrimSpace(v.Text)...)
	case form == jsonNumber && number(v.Text):
		return append(b, v.Text...)
	}
	return AppendJSONString(b, v.Text)
}

// JSONSize returns the length of AppendJSON's output for a whole row, and whether the values are valid UTF-8.
func JSONSize(cols []JSONColumn, row []change.Value) (size int, valid bool) {
	valid = true
	for i := range row {
		v := &row[i]
		if v.State != change.Set && v.State != change.Null {
			continue
		}
		size += len(", ") + len(cols[i].name) // the braces replace the first separator
		switch form := cols[i].form; {
		case v.State == change.Null:
			size += len("null")
		case form == jsonNumber && number(v.Text):
			size += len(v.Text)
		case form == jsonRaw:
			size += len(bytes.TrimSpace(v.Text))
			valid = valid && utf8.Valid(v.Text)
		case form == jsonBoolean && string(v.Text) == "t":
			size += len("true")
		case form == jsonBoolean:
			size += len("false")
		default:
			more, ascii := escapes(v.Text)
			size += len(`""`) + len(v.Text) + more
			valid = valid && (ascii || utf8.Valid(v.Text))
		}
	}
	return max(size, len("{}")), valid
}

// escapes counts the bytes that escaping adds to s, and reports whether s is ASCII. It skips eight plain bytes at a
// time, by detecting borrows in a bytewise subtraction.
func escapes(s []byte) (more int, ascii bool) {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	var all uint64
	for len(s) > 0 {
		n := min(8, len(s))
		if n == 8 {
			w := binary.LittleEndian.Uint64(s)
			all |= w
			if ((w-' '*ones)|((w^'"'*ones)-ones)|((w^'\\'*ones)-ones))&^w&highs == 0 {
				s = s[8:]
				continue
			}
		}

		for _, c := range s[:n] {
			all |= uint64(c)
			switch {
			case c == '"' || c == '\\' || c == '\n' || c == '\t' || c == '\r':
				more++
			case c < ' ':
				more += len(`\u0000`) - 1
			}
		}
		s = s[n:]
	}
	return more, all&highs == 0
}

// number reports whether a numeric's text is a JSON number. NaN and infinity are not.
func number(v []byte) bool {
	return len(v) > 0 && v[len(v)-1] >= '0' && v[len(v)-1] <= '9'
}

const hexDigits = "0123456789abcdef"

// AppendJSONString appends s as a JSON string.
func AppendJSONString(b, s []byte) []byte {
	b = append(b, '"')
	start := 0
	for i, c := range s {
		if c >= 0x20 && c != '"' && c != '\\' {
			continue
		}
		b = append(b, s[start:i]...)
		start = i + 1
		switch c {
		case '"', '\\':
			b = append(b, '\\', c)
		case '\n':
			b = append(b, '\\', 'n')
		case '\t':
			b = append(b, '\\', 't')
		case '\r':
			b = append(b, '\\', 'r')
		default:
			b = append(b, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
		}
	}
	return append(append(b, s[start:]...), '"')
}

// PackJSON is the reverse of AppendJSON.
func PackJSON(cols []JSONColumn, text []byte) (Packed, error) {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return nil, err
	}

	row := make([]change.Value, len(cols))
	for i, c := range cols {
		var name, unquoted string
		if err := json.Unmarshal(bytes.TrimSuffix(c.name, []byte(": ")), &name); err != nil {
			return nil, err
		}
		row[i] = change.Value{State: change.Set, Text: members[name]}
		switch v := &row[i]; {
		case v.Text == nil:
			v.State = change.NotSent
		case string(v.Text) == "null":
			v.State = change.Null
		case c.form == jsonBoolean:
			v.Text = v.Text[:1]
		case c.form != jsonRaw && json.Unmarshal(v.Text, &unquoted) == nil:
			v.Text = []byte(unquoted)
		}
	}
	return PackRow(nil, row), nil
}
