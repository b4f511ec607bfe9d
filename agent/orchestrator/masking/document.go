package masking

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"net/netip"
	"slices"
	"strings"
)

// isKey reports whether a JSON key looks structural. Keys that may be data, such as addresses or numbers, are masked
// like values.
func isKey(v []byte) bool {
	numbers := 0
	for _, b := range v {
		switch {
		case b >= '0' && b <= '9':
			numbers++
		case b|0x20 >= 'a' && b|0x20 <= 'z' || b == '_' || b == '-' || b == '$':
		default:
			return false
		}
	}
	return numbers < 4 && len(v) <= 40
}

// document masks all strings and numbers in a JSON text. If paths are given, it masks only what lies below them,
// including all keys there; to keep those keys, a rule must list the members individually. Invalid JSON, such as an
// extracted member, is masked as text.
func (p *permuter) document(dst, v []byte, paths []string) []byte {
	if !json.Valid(v) {
		return p.text(dst, v)
	}
	d := documentMasker{permuter: p, in: v, out: dst, paths: paths}
	d.value(len(paths) == 0)
	return append(d.out, d.in[min(d.at, len(d.in)):]...)
}

type documentMasker struct {
	permuter *permuter
	in, out  []byte
	at       int
	keys     []string // path of the current value, without array indexes
	paths    []string
}

func (d *documentMasker) copySpaces() byte {
	for d.at < len(d.in) {
		switch b := d.in[d.at]; b {
		case ' ', '\t', '\n', '\r':
			d.out = append(d.out, b)
			d.at++
		default:
			return b
		}
	}
	return 0
}

func (d *documentMasker) value(masked bool) {
	switch b := d.copySpaces(); {
	case b == '{':
		d.members('}', masked)
	case b == '[':
		d.members(']', masked)
	case b == '"':
		d.text(masked, false)
	default:
		n := d.at
		for n < len(d.in) && bytes.IndexByte([]byte(" \t\r\n,]}:"), d.in[n]) < 0 {
			n++
		}
		word := d.in[d.at:n]
		if masked && (b == '-' || b >= '0' && b <= '9') {
			d.out = d.permuter.numeric(d.out, word)
		} else {
			d.out = append(d.out, word...)
		}
		d.at = max(n, d.at)
	}
}

func (d *documentMasker) members(end byte, masked bool) {
	for d.at < len(d.in) {
		d.out = append(d.out, d.in[d.at]) // the bracket or a comma
		d.at++
		if d.copySpaces() == end {
			break
		}
		depth, inside := len(d.keys), masked
		if end == '}' {
			d.keys = append(d.keys, d.text(masked, true))
			d.copySpaces()
			d.out = append(d.out, ':')
			d.at++
			inside = masked || slices.Contains(d.paths, strings.Join(d.keys, "."))
		}
		d.value(inside)
		d.keys = d.keys[:depth]
		if d.copySpaces() == end {
			break
		}
	}
	if d.at < len(d.in) {
		d.out = append(d.out, end)
		d.at++
	}
}

// text masks the string at the current offset and returns its original value.
func (d *documentMasker) text(masked, key bool) string {
	n := d.at + 1
	for n < len(d.in) && d.in[n] != '"' {
		if d.in[n] == '\\' {
			n++
		}
		n++
	}
	n = min(n+1, len(d.in))
	raw := d.in[d.at:n]
	d.at = n
	plain := raw[1:max(len(raw)-1, 1)]
	escaped := bytes.IndexByte(raw, '\\') >= 0
	if escaped {
		var s string
		if err := json.Unmarshal(raw, &s); err == nil {
			plain = []byte(s)
		}
	}
	switch {
	case !masked || key && len(d.paths) == 0 && isKey(plain):
		d.out = append(d.out, raw...)
	case escaped:
		d.out = appendString(d.out, d.permuter.text(nil, plain))
	default:
		d.out = append(d.permuter.text(append(d.out, '"'), plain), '"')
	}
	return string(plain)
}

const controls = "\b\t\n\f\r"

func appendString(dst, v []byte) []byte {
	dst = append(dst, '"')
	for _, b := range v {
		switch {
		case b == '"' || b == '\\':
			dst = append(dst, '\\', b)
		case b < 0x20 && strings.IndexByte(controls, b) >= 0:
			dst = append(dst, '\\', "btnfr"[strings.IndexByte(controls, b)])
		case b < 0x20:
			dst = append(dst, '\\', 'u', '0', '0', '0'+b>>4, "0123456789abcdef"[b&15])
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
	if err != nil {
		address, err := netip.ParseAddr(string(v))
		if err != nil {
			return p.text(dst, v)
		}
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
