package masking

import (
	"sync"
	"unicode"
	"unicode/utf8"
)

// charPosition is the position of a character in its alphabet. A character without an alphabet has radix 0 and is never
// changed.
type charPosition struct {
	index, radix uint32
	alphabet     uint32
}

// Alphabets for ASCII digits and letters. Both cases of a letter have the same index, so masking commutes with lower()
// and preserves case-insensitive uniqueness.
const (
	digits = iota + 1
	small
	capital
	others // the first non-ASCII alphabet
)

// positionOf returns a character's place. Non-ASCII letters keep their script, UTF-8 length and case, and Latin-1 letters
// stay in Latin-1.
func positionOf(r rune) charPosition {
	switch {
	case r >= '0' && r <= '9':
		return charPosition{uint32(r - '0'), 10, digits}
	case r >= 'a' && r <= 'z':
		return charPosition{uint32(r - 'a'), 26, small}
	case r >= 'A' && r <= 'Z':
		return charPosition{uint32(r - 'A'), 26, capital}
	case r < 0x80:
		return charPosition{}
	case r < 0x10000:
		return scripts().places[r]
	}
	return supplementaryPosition(r)
}

// at is the inverse of positionOf.
func (p charPosition) at(index uint32) rune {
	switch {
	case p.alphabet == digits:
		return '0' + rune(index)
	case p.alphabet == small:
		return 'a' + rune(index)
	case p.alphabet == capital:
		return 'A' + rune(index)
	case p.alphabet >= 0x10000:
		return rune(p.alphabet + index)
	}
	return scripts().alphabets[p.alphabet-others][index]
}

// supplementaryPosition handles characters outside the Basic Multilingual Plane. Its alphabets are fixed-size blocks,
// which include unassigned code points. Symbols and emoji are kept.
func supplementaryPosition(r rune) charPosition {
	size := rune(0x100)
	switch {
	case r >= 0x1D400 && r < 0x1D800: // mathematical alphanumeric symbols
		size = 0x400
	case r >= 0x1BC00 && r < 0x1E000, r >= 0x1EC00 && r < 0x20000, r >= 0x40000:
		return charPosition{}
	}
	first := r &^ (size - 1)
	return charPosition{uint32(r - first), uint32(size), uint32(first)}
}

// table holds the non-ASCII letters and digits of the Basic Multilingual Plane.
type table struct {
	places    [0x10000]charPosition
	alphabets [][]rune
}

// scripts is built on first use, which takes a few milliseconds.
var scripts = sync.OnceValue(func() *table {
	type group struct {
		script string
		kind   string
		length int
		block  int
	}
	t := &table{}
	numbers := map[group]uint32{}
	add := func(g group, r rune) {
		n, ok := numbers[g]
		if !ok {
			n = uint32(len(t.alphabets))
			numbers[g] = n
			t.alphabets = append(t.alphabets, nil)
		}
		t.places[r] = charPosition{index: uint32(len(t.alphabets[n])), alphabet: n + others}
		t.alphabets[n] = append(t.alphabets[n], r)
	}
	script := scriptNames()
	for r := rune(0x80); r < 0x10000; r++ {
		g := group{script: script[r], length: utf8.RuneLen(r), block: blockOf(r)}
		lower, upper := unicode.ToLower(r), unicode.ToUpper(r)
		switch {
		case script[r] == "" || script[r] == "Inherited":
		case lower != upper && paired(lower, upper):
			if r == min(lower, upper) { // add both cases together, so that they get the same index
				g.kind = "lower"
				add(g, lower)
				g.kind = "upper"
				add(g, upper)
			}
		default:
			for _, kind := range []string{"Nd", "Ll", "Lu", "Lt", "Lm", "Lo", "M"} {
				if unicode.Is(unicode.Categories[kind], r) {
					g.kind = kind
					add(g, r)
				}
			}
		}
	}
	for r := range t.places {
		if p := &t.places[r]; p.alphabet != 0 {
			p.radix = uint32(len(t.alphabets[p.alphabet-others]))
		}
	}
	return t
})

// paired reports whether two letters are each other's only case variant and have the same UTF-8 length and block.
func paired(lower, upper rune) bool {
	return unicode.ToUpper(lower) == upper && unicode.ToLower(upper) == lower && lower >= 0x80 && upper >= 0x80 &&
		utf8.RuneLen(lower) == utf8.RuneLen(upper) && blockOf(lower) == blockOf(upper) && lower < 0x10000 &&
		upper < 0x10000
}

// blockOf puts Latin-1, modern Cyrillic and common Chinese characters in separate alphabets.
func blockOf(r rune) int {
	switch {
	case r < 0x100:
		return 1
	case r >= 0x400 && r < 0x460:
		return 2
	case r >= 0x4E00 && r < 0xA000:
		return 3
	}
	return 0
}

func scriptNames() *[0x10000]string {
	var names [0x10000]string
	for name, t := range unicode.Scripts {
		for _, r := range t.R16 {
			for c := uint32(r.Lo); c <= uint32(r.Hi); c += uint32(r.Stride) {
				names[c] = name
			}
		}
	}
	return &names
}
