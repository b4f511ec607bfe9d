package masking

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"hash/maphash"
	"net/netip"
	"slices"
	"unicode/utf8"
)

// permuter performs format-preserving masking: it converts a value to symbols, permutes them and converts them back.
type permuter struct {
	cipher  permutation
	cache   [512]cacheEntry
	seed    maphash.Seed
	symbols []symbol
	places  []place // of the symbols in a text
}

// place is the byte offset and the alphabet of a character.
type place struct {
	offset int
	charPosition
}

func newPermuter(k Key) *permuter {
	return &permuter{cipher: newPermutation(k), seed: maphash.MakeSeed()}
}

// cacheEntry caches a masked value. Many columns have few distinct values.
type cacheEntry struct{ in, out []byte }

// text masks a text and preserves its form, its length and the class of each character. Digits remain digits, letters
// keep their script and case, and other characters are unchanged. Distinct texts remain distinct.
func (p *permuter) text(dst, v []byte) []byte {
	end := len(bytes.TrimRight(v, " ")) // char(n) ignores trailing spaces
	if end == 0 {
		return append(dst, v...)
	}
	if end > 64 {
		return append(p.maskUncached(dst, v[:end]), v[end:]...)
	}
	a := &p.cache[maphash.Bytes(p.seed, v[:end])%uint64(len(p.cache))]
	if !bytes.Equal(a.in, v[:end]) {
		start := len(dst)
		dst = p.maskUncached(dst, v[:end])
		a.in, a.out = append(a.in[:0], v[:end]...), append(a.out[:0], dst[start:]...)
		dst = dst[:start]
	}
	return append(append(dst, a.out...), v[end:]...)
}

func (p *permuter) maskUncached(dst, v []byte) []byte {
	start, f := len(dst), formOf(v)
	dst = p.shape(f, dst, v)
	// Rarely, the result has another form. Cycle walking restores the form and keeps the mapping one-to-one.
	for n := 0; formOf(dst[start:]) != f && n < 10_000; n++ {
		again := bytes.Clone(dst[start:])
		dst = p.shape(f, dst[:start], again)
	}
	return dst
}

func (p *permuter) shape(f form, dst, v []byte) []byte {
	switch f {
	case number:
		return p.numeral(dst, v)
	case email:
		at, dot := bytes.IndexByte(v, '@'), bytes.LastIndexByte(v, '.')
		dst = append(p.text(dst, v[:at]), '@')
		return append(p.text(dst, v[at+1:dot]), v[dot:]...)
	case hexadecimal, uuid:
		return p.hexadecimal(dst, v, f == uuid)
	case structured:
		return p.document(dst, v, nil)
	case day, moment:
		return p.dayText(dst, v)
	case clock:
		return p.clockText(dst, v)
	case ip4:
		return p.ip4(dst, v)
	case ip6:
		return p.ip6(dst, v)
	case iban:
		start := len(dst)
		dst = p.characters(append(dst, v[:4]...), v[4:], false)
		check := ibanCheck(dst[start:])
		dst[start+2], dst[start+3] = '0'+byte(check/10), '0'+byte(check%10)
		return dst
	}
	return p.characters(dst, v, false)
}

// parts masks the parts between separators one by one.
func (p *permuter) parts(dst, v []byte, separator byte) []byte {
	for part := range bytes.SplitSeq(v, []byte{separator}) {
		dst = append(p.text(dst, part), separator)
	}
	return dst[:len(dst)-1]
}

// characters permutes the letters and digits of a text together. Each keeps its alphabet and its length in bytes.
func (p *permuter) characters(dst, v []byte, digitsOnly bool) []byte {
	p.symbols, p.places = p.symbols[:0], p.places[:0]
	for i, r := range string(v) {
		if at := positionOf(r); at.radix > 0 && (!digitsOnly || at.alphabet == digits) {
			p.symbols, p.places = append(p.symbols, symbol{at.index, at.radix}), append(p.places, place{len(dst) + i, at})
		}
	}
	p.cipher.permute(ofText, p.symbols)
	dst = append(dst, v...)
	for i, c := range p.places {
		utf8.EncodeRune(dst[c.offset:], c.at(p.symbols[i].value))
	}
	return dst
}

// hexadecimal permutes digits and letters separately, so that checks on character classes still pass. A UUID keeps its
// version and variant.
func (p *permuter) hexadecimal(dst, v []byte, uuid bool) []byte {
	return p.each(dst, v, func(i int) (symbol, byte) {
		s, first := hexSymbol(v[i])
		switch {
		case uuid && i == 19 && (v[i] == '8' || v[i] == '9'):
			return symbol{s.value - 8, 2}, '8'
		case uuid && i == 19 && first > '9' && s.value < 2: // a or b
			return symbol{s.value, 2}, first
		case uuid && (i == 14 || i == 19):
			return symbol{}, 0
		}
		return s, first
	})
}

// hexSymbol returns a hexadecimal digit as one of ten digits or six letters, with the first of those. It returns zero
// for any other character.
func hexSymbol(b byte) (s symbol, first byte) {
	switch {
	case isDigit(b):
		return symbol{uint32(b - '0'), 10}, '0'
	case b|0x20 >= 'a' && b|0x20 <= 'f':
		return symbol{uint32(b | 0x20 - 'a'), 6}, b&0x20 | 'A'
	}
	return symbol{}, 0
}

// each permutes the symbols that at returns for the bytes of v. at also returns the character for symbol value 0, or 0
// to leave the byte unchanged.
func (p *permuter) each(dst, v []byte, at func(i int) (symbol, byte)) []byte {
	p.symbols, p.places = p.symbols[:0], p.places[:0]
	for i, b := range v {
		if s, first := at(i); first != 0 {
			p.symbols, p.places, b = append(p.symbols, s), append(p.places, place{offset: len(dst)}), first
		}
		dst = append(dst, b)
	}
	p.cipher.permute(ofText, p.symbols)
	for i, c := range p.places {
		dst[c.offset] += byte(p.symbols[i].value)
	}
	return dst
}

// ip4 preserves the digit count of each octet. Zero octets are unchanged.
func (p *permuter) ip4(dst, v []byte) []byte {
	edges := []uint32{0, 1, 10, 100, 256}
	octets := netip.MustParseAddr(string(v)).As4() // formOf has parsed it
	p.symbols = p.symbols[:0]
	for i, n := range octets {
		above, _ := slices.BinarySearch(edges, uint32(n)+1)
		low := edges[above-1]
		octets[i], p.symbols = byte(low), append(p.symbols, symbol{uint32(n) - low, edges[above] - low})
	}
	p.cipher.permute(ofText, p.symbols)
	for i, s := range p.symbols {
		octets[i] += byte(s.value)
	}
	return netip.AddrFrom4(octets).AppendTo(dst)
}

// ip6 masks the nonzero groups and preserves their digit counts, so that the notation stays the same.
func (p *permuter) ip6(dst, v []byte) []byte {
	return p.each(dst, v, func(i int) (symbol, byte) {
		b, first := v[i], i == 0 || v[i-1] == ':'
		switch {
		case first && b == '0' || b == ':':
			return symbol{}, 0
		case first && b <= '9':
			return symbol{uint32(b - '1'), 9}, '1'
		}
		return hexSymbol(b)
	})
}

// bytes masks binary data of any length. Long values are encrypted with a key stream derived from their hash, so
// collisions are as unlikely as hash collisions.
func (p *permuter) bytes(dst, v []byte) []byte {
	if len(v) > 64 {
		at := len(dst)
		dst = append(dst, v...)
		cipher.NewCTR(p.cipher.block, p.cipher.hash(v)[:aes.BlockSize]).XORKeyStream(dst[at:], dst[at:])
		return dst
	}
	p.symbols = p.symbols[:0]
	for _, b := range v {
		p.symbols = append(p.symbols, symbol{uint32(b), 1 << 8})
	}
	p.cipher.permute(ofText, p.symbols)
	for _, s := range p.symbols {
		dst = append(dst, byte(s.value))
	}
	return dst
}
