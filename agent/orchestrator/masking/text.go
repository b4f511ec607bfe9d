package masking

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"hash/maphash"
	"unicode/utf8"
)

// permuter performs format-preserving masking: it converts a value to symbols, permutes them and converts them back.
type permuter struct {
	cipher  permutation
	cache   [512]cacheEntry
	seed    maphash.Seed
	symbols []symbol
}

func newPermuter(k Key) *permuter {
	return &permuter{cipher: newPermutation(k), seed: maphash.MakeSeed()}
}

// cacheEntry caches a masked value. Many columns have few distinct values.
type cacheEntry struct{ in, out []byte }

// text masks a text and preserves its form, its length and the class of each character. Digits remain digits, letters
// keep their script and case, and other characters are unchanged. Distinct texts remain distinct.
func (p *permuter) text(dst, v []byte) []byte {
	end := len(v)
	for end > 0 && v[end-1] == ' ' { // char(n) ignores trailing spaces
		end--
	}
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
		return append(dst, v[end:]...)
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

func (p *permuter) parts(dst, v []byte, separator byte) []byte {
	for len(v) > 0 {
		n := bytes.IndexByte(v, separator)
		switch {
		case n < 0:
			return p.text(dst, v)
		case n > 0:
			dst = p.text(dst, v[:n])
		}
		dst, v = append(dst, separator), v[n+1:]
	}
	return dst
}

func (p *permuter) digits(dst, v []byte) []byte {
	if c := count(v); c.letters+c.others == 0 {
		return p.text(dst, v)
	}
	return p.characters(dst, v, true)
}

func (p *permuter) characters(dst, v []byte, digitsOnly bool) []byte {
	p.symbols = p.symbols[:0]
	start, wide := len(dst), false
	for i := 0; i < len(v); {
		r, n := rune(v[i]), 1
		if r >= utf8.RuneSelf {
			r, n = utf8.DecodeRune(v[i:])
			wide = true
		}
		if at := positionOf(r); at.radix > 0 && (!digitsOnly || at.alphabet == digits) && (n > 1 || r < utf8.RuneSelf) {
			p.symbols = append(p.symbols, symbol{at.index, at.radix})
		}
		i += n
	}
	p.cipher.permute(ofText, p.symbols)
	dst = append(dst, v...)
	out, next := dst[start:], 0
	for i := 0; i < len(v); {
		r, n := rune(v[i]), 1
		if wide && r >= utf8.RuneSelf {
			r, n = utf8.DecodeRune(v[i:])
		}
		if at := positionOf(r); at.radix > 0 && (!digitsOnly || at.alphabet == digits) && (n > 1 || r < utf8.RuneSelf) {
			utf8.EncodeRune(out[i:i+n], at.at(p.symbols[next].value))
			next++
		}
		i += n
	}
	return dst
}

// hexadecimal permutes digits and letters separately, so that checks on character classes still pass. A UUID keeps its
// version and variant.
func (p *permuter) hexadecimal(dst, v []byte, uuid bool) []byte {
	at := func(i int) (symbol, byte) {
		switch b := v[i]; {
		case uuid && i == 14:
			return symbol{}, 0
		case uuid && i == 19 && (b == '8' || b == '9'):
			return symbol{uint32(b - '8'), 2}, '8'
		case uuid && i == 19 && (b|0x20 == 'a' || b|0x20 == 'b'):
			return symbol{uint32(b | 0x20 - 'a'), 2}, b&0x20 | 'A'
		case uuid && i == 19:
			return symbol{}, 0
		case b >= '0' && b <= '9':
			return symbol{uint32(b - '0'), 10}, '0'
		case b|0x20 >= 'a' && b|0x20 <= 'f':
			return symbol{uint32(b | 0x20 - 'a'), 6}, b&0x20 | 'A'
		}
		return symbol{}, 0
	}
	return p.each(dst, v, at)
}

// each permutes the symbols that at returns for the bytes of v. at also returns the character for symbol value 0, or 0
// to leave the byte unchanged.
func (p *permuter) each(dst, v []byte, at func(i int) (symbol, byte)) []byte {
	p.symbols = p.symbols[:0]
	for i := range v {
		if s, first := at(i); first != 0 {
			p.symbols = append(p.symbols, s)
		}
	}
	p.cipher.permute(ofText, p.symbols)
	next := 0
	for i := range v {
		_, first := at(i)
		if first == 0 {
			dst = append(dst, v[i])
			continue
		}
		dst = append(dst, first+byte(p.symbols[next].value))
		next++
	}
	return dst
}

// ip4 preserves the digit count of each octet. Zero octets are unchanged.
func (p *permuter) ip4(dst, v []byte) []byte {
	p.symbols = p.symbols[:0]
	var low [4]uint32
	parts := bytes.Split(v, []byte("."))
	for i, part := range parts {
		n := uint32(0)
		for _, b := range part {
			n = n*10 + uint32(b-'0')
		}
		low[i] = [...]uint32{0, 1, 10, 100}[len(part)]
		if n == 0 {
			p.symbols = append(p.symbols, symbol{0, 1})
			low[i] = 0
			continue
		}
		p.symbols = append(p.symbols, symbol{n - low[i], [...]uint32{0, 9, 90, 156}[len(part)]})
	}
	p.cipher.permute(ofText, p.symbols)
	for i := range parts {
		if i > 0 {
			dst = append(dst, '.')
		}
		dst = appendUint(dst, uint64(low[i]+p.symbols[i].value))
	}
	return dst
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
		case b >= '0' && b <= '9':
			return symbol{uint32(b - '0'), 10}, '0'
		case b|0x20 >= 'a' && b|0x20 <= 'f':
			return symbol{uint32(b | 0x20 - 'a'), 6}, b&0x20 | 'A'
		}
		return symbol{}, 0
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
