package masking

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"math"
	"math/bits"
)

// Key is the masking secret of one instance. With the key, one can mask any guessed value and recover most originals.
type Key [32]byte

// NewKey returns a random key.
func NewKey() Key {
	var k Key
	_, _ = rand.Read(k[:]) // never fails
	return k
}

// symbol is one digit, letter or byte, represented as a number below its radix.
type symbol struct{ value, radix uint32 }

// permutation permutes sequences of symbols with a keyed Feistel network. As in FF1 (NIST SP 800-38G), the two halves
// may have any lengths and are modified alternately. Unlike FF1, addition is per symbol, so digits and letters can be
// mixed. A domain of fewer than about a million values is easy to guess regardless of the cipher.
//
// A permutation holds buffers and is not safe for concurrent use.
type permutation struct {
	block   cipher.Block
	digest  []byte // HMAC key
	inverse bool   // apply the inverse permutation
	in, out [aes.BlockSize]byte
	fill    int // bytes used in the current block
	pair    [2]symbol
}

func newPermutation(k Key) permutation {
	derive := func(use string) []byte {
		h := hmac.New(sha256.New, k[:])
		h.Write([]byte(use))
		return h.Sum(nil)
	}
	block, err := aes.NewCipher(derive("permute")[:16])
	if err != nil {
		panic(err) // the key has a valid length
	}
	return permutation{block: block, digest: derive("digest")}
}

// Labels separate the permutations of text, numbers and days. The year is added to the label of a day.
const (
	ofText   = 0
	ofNumber = 1 << 24
	ofDay    = 2 << 24
)

// permute changes the symbols in place and preserves their radices. label selects the permutation.
func (p *permutation) permute(label uint32, s []symbol) {
	switch len(s) {
	case 0:
		return
	case 1:
		s[0].value = uint32(p.number(label, uint64(s[0].value), uint64(s[0].radix)))
		return
	}
	rounds := 10
	if len(s) >= 64 { // four rounds suffice when each half has far more values than will ever be masked
		rounds = 4
	}
	halves := [2][]symbol{s[:len(s)/2], s[len(s)/2:]}
	for i := range rounds {
		if p.inverse {
			i = rounds - 1 - i
		}
		p.round(label, byte(i), len(s), halves[1-i&1], halves[i&1])
	}
}

// round adds the keyed round function of one half to the other half.
func (p *permutation) round(label uint32, round byte, n int, from, to []symbol) {
	p.out = [aes.BlockSize]byte{}
	p.in = [aes.BlockSize]byte{}
	p.in[0] = round | byte(label>>24)<<4
	binary.LittleEndian.PutUint16(p.in[1:], uint16(label)+uint16(n))
	p.fill = 3
	for i := range from {
		p.put(byte(from[i].value))
		if from[i].radix > 1<<8 {
			p.put(byte(from[i].value >> 8))
		}
		if from[i].radix > 1<<16 {
			p.put(byte(from[i].value >> 16))
			p.put(byte(from[i].value >> 24))
		}
	}
	p.mix()
	p.add(to)
}

// put appends a byte to the CBC-MAC input.
func (p *permutation) put(b byte) {
	if p.fill == len(p.in) {
		p.mix()
	}
	p.in[p.fill] = b
	p.fill++
}

func (p *permutation) mix() {
	subtle.XORBytes(p.in[:], p.in[:], p.out[:])
	p.block.Encrypt(p.out[:], p.in[:])
	p.in = [aes.BlockSize]byte{}
	p.fill = 0
}

// add adds a pseudorandom number, modulo the radix, to each symbol. A random word is treated as a fraction and
// multiplied by the radix: the integer part is the number, and the fractional part is used for the next symbol.
func (p *permutation) add(to []symbol) {
	seed, counter := p.out, uint32(0)
	next, left := 0, 0 // the next unused byte of p.out, and the unused bits of word
	var word uint64
	for i := range to {
		need := bits.Len32(to[i].radix)
		if left < need {
			if next == len(p.out) {
				counter++
				p.in, next = seed, 0
				binary.LittleEndian.PutUint32(p.in[:], binary.LittleEndian.Uint32(seed[:])^counter)
				p.block.Encrypt(p.out[:], p.in[:])
			}
			word, left = binary.LittleEndian.Uint64(p.out[next:]), 44 // 20 spare bits keep the distribution uniform
			next += 8
		}

		left -= need
		drawn, rest := bits.Mul64(word, uint64(to[i].radix))
		word = rest
		if p.inverse {
			drawn = uint64(to[i].radix) - drawn
		}

		sum := uint64(to[i].value) + drawn
		if sum >= uint64(to[i].radix) {
			sum -= uint64(to[i].radix)
		}
		to[i].value = uint32(sum)
	}
}

// number permutes the numbers below n, which is at most 2^63. It splits x into two symbols and uses cycle walking: it
// repeats the permutation until the result is below n.
func (p *permutation) number(label uint32, x, n uint64) uint64 {
	if n < 2 {
		return x
	}
	a := uint64(math.Sqrt(float64(n)))
	for a*a < n {
		a++
	}
	b := (n + a - 1) / a
	for {
		p.pair = [2]symbol{{uint32(x / b), uint32(a)}, {uint32(x % b), uint32(b)}}
		p.permute(label, p.pair[:])
		if x = uint64(p.pair[0].value)*b + uint64(p.pair[1].value); x < n {
			return x
		}
	}
}

func (p *permutation) hash(v []byte) []byte {
	h := hmac.New(sha256.New, p.digest)
	h.Write(v)
	return h.Sum(nil)
}

// fraction derives a number between -1 and 1 from a value.
func (p *permutation) fraction(v []byte) float64 {
	return float64(int64(binary.LittleEndian.Uint64(p.hash(v)))) / (1 << 63)
}
