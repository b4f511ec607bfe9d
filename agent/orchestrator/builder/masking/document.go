package masking

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// isKey reports whether a JSON key looks structural. Keys that may be data, such as addresses or numbers, are masked
// like values.
func isKey(v []byte) bool {
	c := count(v)
	return c.digits < 4 && len(v) <= 40 &&
		c.digits+c.letters+c.dashes+bytes.Count(v, []byte("_"))+bytes.Count(v, []byte("$")) == len(v)
}

// document masks all strings and numbers in a JSON text. If paths are given, it masks only what lies below them,
// including all keys there; to keep those keys, a rule must list the members individually. Invalid JSON, such as an
// extracted member, is masked as text.
func (p *permuter) document(dst, v []byte, paths []string) []byte {
	if !json.Valid(v) {
		return p.text(dst, v)
	}
	type value struct {
		prefix string // of the paths of its members; array indexes are not part of a path
		masked bool
	}
	current, enclosing := value{masked: len(paths) == 0}, make([]value, 0, 8)
	for len(v) > 0 {
		n := tokenLength(v)
		switch token := v[:n]; {
		case v[0] == '{' || v[0] == '[':
			enclosing, dst = append(enclosing, current), append(dst, token...)
		case v[0] == '}' || v[0] == ']':
			current, enclosing, dst = enclosing[len(enclosing)-1], enclosing[:len(enclosing)-1], append(dst, token...)
		case v[0] == '"' && bytes.HasPrefix(bytes.TrimSpace(v[n:]), []byte(":")): // a key
			key, object := unquote(token), enclosing[len(enclosing)-1]
			if object.masked && (len(paths) > 0 || !isKey(key)) {
				dst = p.jsonString(dst, token)
			} else {
				dst = append(dst, token...)
			}
			if !object.masked {
				path := object.prefix + string(key)
				current = value{path + ".", slices.Contains(paths, path)}
			}
		case current.masked && v[0] == '"':
			dst = p.jsonString(dst, token)
		case current.masked && (v[0] == '-' || isDigit(v[0])):
			dst = p.numeric(dst, token)
		default:
			dst = append(dst, token...)
		}
		v = v[n:]
	}
	return dst
}

// tokenLength returns the length of the string or number at the start of valid JSON, and 1 for anything else.
func tokenLength(v []byte) int {
	if v[0] == '-' || isDigit(v[0]) {
		return len(v) - len(bytes.TrimLeft(v, "0123456789+-.eE"))
	}
	n := 1
	for open := v[0] == '"'; open; n++ {
		open = v[n] != '"'
		if v[n] == '\\' {
			n++
		}
	}
	return n
}

// unquote returns the value of a JSON string.
func unquote(token []byte) []byte {
	if bytes.IndexByte(token, '\\') < 0 {
		return token[1 : len(token)-1]
	}
	var s string
	_ = json.Unmarshal(token, &s) // the document is valid
	return []byte(s)
}

// jsonString masks a JSON string. Masking changes no character that needs an escape.
func (p *permuter) jsonString(dst, token []byte) []byte {
	dst = append(dst, '"')
	if bytes.IndexByte(token, '\\') < 0 {
		return append(p.text(dst, unquote(token)), '"')
	}
	for _, b := range p.text(nil, unquote(token)) {
		switch short := strings.IndexByte("\"\\\b\t\n\f\r", b); {
		case short >= 0:
			dst = append(dst, '\\', `"\btnfr`[short])
		case b < ' ':
			dst = fmt.Appendf(dst, `\u%04x`, b)
		default:
			dst = append(dst, b)
		}
	}
	return append(dst, '"')
}

func (p *permuter) bytea(dst, v []byte) []byte {
	digits, ok := bytes.CutPrefix(v, []byte(`\x`))
	raw := make([]byte, len(digits)/2)
	if _, err := hex.Decode(raw, digits); !ok || err != nil {
		return p.characters(dst, v, false)
	}
	return hex.AppendEncode(append(dst, `\x`...), p.bytes(nil, raw))
}

// network masks only the prefix bits of a cidr, because the other bits must be zero.
func (p *permuter) network(dst, v []byte) []byte {
	prefix, err := netip.ParsePrefix(string(v))
	if address, notAddress := netip.ParseAddr(string(v)); err != nil && notAddress != nil {
		return p.text(dst, v)
	} else if err != nil {
		prefix = netip.PrefixFrom(address, address.BitLen())
	}
	address := prefix.Addr().AsSlice()
	p.symbols = p.symbols[:0]
	for i := range address {
		if n := min(max(prefix.Bits()-8*i, 0), 8); n > 0 {
			p.symbols = append(p.symbols, symbol{uint32(address[i] >> (8 - n)), 1 << n})
		}
	}
	p.cipher.permute(ofText, p.symbols)
	for i, s := range p.symbols {
		address[i] = byte(s.value * ((1 << 8) / s.radix))
	}
	masked, _ := netip.AddrFromSlice(address)
	return netip.PrefixFrom(masked, prefix.Bits()).AppendTo(dst)
}
