package keyform

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// MaxTail is the greatest length of a Token's tail. Earlier characters count as its prefix.
const MaxTail = 64

// Requirements for random characters.
const (
	minRandomLength = 5
	minVariety      = 0.6  // of the position with the most distinct characters
	maxCoincidence  = 1.25 // how often two characters are equal, relative to a uniform draw; English has 1.7
)

// arePrintable reports whether all keys consist of visible ASCII characters.
func arePrintable(keys []string) bool {
	isOther := func(character rune) bool { return character < '!' || character > '~' }
	return !slices.ContainsFunc(keys, func(key string) bool { return key == "" || strings.ContainsFunc(key, isOther) })
}

// findRandomTail makes the form a Token if the keys end in uniformly distributed characters. Positions are counted from
// the end, so that prefixes can differ. Digits alone are not accepted, because they may be parts of a date.
func (f *Form) findRandomTail(keys []string) {
	if len(keys) < 2 || !arePrintable(keys) {
		return
	}
	tail := min(MaxTail, len(slices.MinFunc(keys, compareLengths))-len(commonPrefix(keys)))
	positions := make([]map[byte]int, tail)
	variety := 0
	for i := range positions {
		positions[i] = map[byte]int{}
		for _, key := range keys {
			positions[i][key[len(key)-tail+i]]++
		}
		variety = max(variety, len(positions[i]))
	}

	counts := map[byte]int{}
	random := 0
	var kept []Span
	for i, position := range positions {
		if len(position) == 1 || float64(len(position)) < minVariety*float64(variety) {
			kept = appendPosition(kept, i+1)
			continue
		}
		random++
		for character, count := range position {
			counts[character] += count
		}
	}

	alphabet := string(slices.Sorted(maps.Keys(counts)))
	hasEvidence := random >= minRandomLength && random*len(keys) >= 3*len(alphabet)
	if !hasEvidence || strings.Trim(alphabet, decimal) == "" || coincidence(counts) > maxCoincidence {
		return
	}
	f.Kind = Token
	f.Tail = tail
	f.Alphabet = alphabet
	f.Kept = kept
}

func compareLengths(a, b string) int { return len(a) - len(b) }

func commonPrefix(keys []string) string {
	prefix := keys[0]
	for _, key := range keys {
		for !strings.HasPrefix(key, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
	}
	return prefix
}

func appendPosition(spans []Span, position int) []Span {
	if last := len(spans) - 1; last >= 0 && spans[last].Start+spans[last].Length == position {
		spans[last].Length++
		return spans
	}
	return append(spans, Span{Start: position, Length: 1})
}

// coincidence returns Friedman's index of coincidence, which is 1 for a uniform distribution.
func coincidence(counts map[byte]int) float64 {
	var pairs, total float64
	for _, count := range counts {
		pairs += float64(count * (count - 1))
		total += float64(count)
	}
	return float64(len(counts)) * pairs / (total * (total - 1))
}

// maxPatternLength is the length of the longest keys that get a pattern.
const maxPatternLength = 255

// patternOf describes keys of one length by their prefix and their classes of characters. It returns "" for other keys,
// and for those that differ only in digits, because a counter may outgrow its length.
func patternOf(keys []string) string {
	length := len(keys[0])
	hasOtherLength := slices.ContainsFunc(keys, func(key string) bool { return len(key) != length })
	if hasOtherLength || length > maxPatternLength || !arePrintable(keys) {
		return ""
	}

	prefix := commonPrefix(keys)
	if !slices.ContainsFunc(keys, func(key string) bool { return strings.Trim(key[len(prefix):], decimal) != "" }) {
		return ""
	}
	prefix = prefix[:strings.LastIndexAny(prefix, "_-:")+1]
	classes := map[string]bool{}
	for _, key := range keys {
		for _, character := range key[len(prefix):] {
			classes[classOf(character)] = true
		}
	}
	return fmt.Sprintf("^%s[%s]*$", regexp.QuoteMeta(prefix), strings.Join(slices.Sorted(maps.Keys(classes)), ""))
}

func classOf(character rune) string {
	for _, class := range []string{"0-9", "a-f", "g-z", "A-F", "G-Z"} {
		if character >= rune(class[0]) && character <= rune(class[2]) {
			return class
		}
	}
	return `\` + string(character)
}
