package masking

import (
	"bytes"
	"slices"
	"strings"
)

type family uint8

const (
	unknown  family = iota // cannot be masked; may hold text
	harmless               // cannot be masked; holds no text: booleans, enums, intervals, ranges
	textual
	integers
	numerics
	floats
	days
	moments
	clocks
	uuids
	addresses
	networks
	blobs
	documents
	lexemes  // tsvector, tsquery
	pairs    // hstore
	trees    // ltree
	hardware // macaddr
	shapes   // point, path, polygon, circle
	markup   // xml
	records  // composite types, once the planner has described their fields
)

// families is keyed by pg_type.typname, because the output of format_type depends on the type modifier.
var families = map[string]family{
	"text": textual, "varchar": textual, "bpchar": textual, "name": textual, "citext": textual, "char": textual,
	"macaddr": hardware, "macaddr8": hardware, "uuid": uuids,
	"int2": integers, "int4": integers, "int8": integers, "oid": integers,
	"numeric": numerics, "float4": floats, "float8": floats,
	"date": days, "timestamp": moments, "timestamptz": moments, "time": clocks, "timetz": clocks,
	"inet": addresses, "cidr": networks, "bytea": blobs, "json": documents, "jsonb": documents, "tsvector": lexemes,
	"hstore": pairs, "ltree": trees, "tsquery": lexemes, "xml": markup, "record": records,
	"point": shapes, "path": shapes, "polygon": shapes, "circle": shapes,
	"bool": harmless, "enum": harmless, "interval": harmless, "money": harmless, "bit": harmless, "varbit": harmless,
	"line": harmless, "lseg": harmless, "box": harmless, "regconfig": harmless, "int4multirange": harmless,
	"int8multirange": harmless, "nummultirange": harmless, "tsmultirange": harmless, "tstzmultirange": harmless,
	"datemultirange": harmless, "int4range": harmless, "int8range": harmless, "numrange": harmless, "tsrange": harmless,
	"tstzrange": harmless, "daterange": harmless, "pg_lsn": harmless, "xid": harmless, "xid8": harmless,
	"tid": harmless, "regclass": harmless, "regtype": harmless, "regproc": harmless, "regprocedure": harmless,
}

// familyOf returns the family of a type. Array type names begin with an underscore, as in pg_type.
func familyOf(typeName string) (f family, array bool) {
	element, array := strings.CutPrefix(typeName, "_")
	return families[element], array
}

func textLike(typeName string) bool {
	f, _ := familyOf(typeName)
	return slices.Contains(textFamilies, f)
}

var textFamilies = []family{unknown, textual, addresses, networks, blobs, documents, lexemes, pairs, trees, markup}

// value masks a value in PostgreSQL's text format with the default method for its family.
func (p *permuter) value(f family, size int, dst, v []byte) []byte {
	switch f {
	case integers, numerics:
		return p.numeric(dst, v)
	case floats:
		return p.floatText(dst, v, size)
	case days, moments, clocks:
		if form := formOf(v); form == day || form == moment {
			return p.dayText(dst, v)
		}
		if f == clocks && isClock(slices.Concat([]byte(" "), v)) {
			return p.clockText(dst, v)
		}
		return p.special(dst, v)
	case addresses:
		address, mask, ok := bytes.Cut(v, []byte("/"))
		dst = p.text(dst, address)
		if ok {
			dst = append(append(dst, '/'), mask...)
		}
		return dst
	case networks:
		return p.network(dst, v)
	case blobs:
		return p.bytea(dst, v)
	case documents:
		return p.document(dst, v, nil)
	case lexemes:
		return p.quoted(dst, v, '\'')
	case pairs:
		return p.quoted(dst, v, '"')
	case shapes:
		return append(dst, coordinate.ReplaceAllFunc(v, func(n []byte) []byte { return p.floatText(nil, n, 64) })...)
	case markup:
		return p.xml(dst, v)
	case trees: // label by label, so that ancestors stay ancestors
		return p.parts(dst, v, '.')
	}
	return p.text(dst, v)
}

// maskArray masks each element of an array. Bounds and NULLs are preserved.
func maskArray(dst, v []byte, element func(dst, v []byte) []byte) []byte {
	var plain []byte
	if len(v) > 0 && v[0] == '[' { // explicit bounds, up to =
		n := bytes.IndexByte(v, '=') + 1
		dst, v = append(dst, v[:n]...), v[n:]
	}
	for i := 0; i < len(v); {
		if b := v[i]; b == '{' || b == '}' || b == ',' {
			dst = append(dst, b)
			i++
			continue
		}
		quoted := v[i] == '"'
		plain, i = cutElement(plain[:0], v, i)
		if !quoted && string(plain) == "NULL" {
			dst = append(dst, plain...)
			continue
		}
		dst = appendElement(dst, element(nil, plain))
	}
	return dst
}

// cutElement returns the unquoted array element that begins at i, and the offset after it.
func cutElement(plain, v []byte, i int) ([]byte, int) {
	quoted := v[i] == '"'
	if quoted {
		i++
	}
	for ; i < len(v); i++ {
		switch b := v[i]; {
		case quoted && b == '"':
			return plain, i + 1
		case !quoted && (b == ',' || b == '}'):
			return plain, i
		case b == '\\' && i+1 < len(v):
			i++
		}
		plain = append(plain, v[i])
	}
	return plain, i
}

// appendElement quotes an element where PostgreSQL would.
func appendElement(dst, v []byte) []byte {
	if len(v) > 0 && !bytes.ContainsAny(v, "{}\",\\ \t\n\r\v\f") && !bytes.EqualFold(v, []byte("null")) {
		return append(dst, v...)
	}
	return append(dst, `"`+elementEscapes.Replace(string(v))+`"`...)
}

// quoted masks quoted strings, such as the lexemes of a tsvector. Escapes need no handling because masking preserves
// punctuation. hstore keys are kept under the same conditions as JSON keys.
func (p *permuter) quoted(dst, v []byte, quote byte) []byte {
	for len(v) > 0 {
		if v[0] != quote {
			dst, v = append(dst, v[0]), v[1:]
			continue
		}
		n := 1
		for n < len(v) && (v[n] != quote || quote == '\'' && n+1 < len(v) && v[n+1] == quote) {
			if v[n] == '\\' || v[n] == quote {
				n++
			}
			n++
		}

		n = min(n, len(v))
		dst = append(dst, quote)
		if quote == '"' && bytes.HasPrefix(v[min(n+1, len(v)):], []byte("=>")) && isKey(v[1:n]) {
			dst = append(dst, v[1:n]...)
		} else {
			dst = p.text(dst, v[1:n])
		}
		dst, v = append(dst, quote), v[min(n+1, len(v)):]
	}
	return dst
}
