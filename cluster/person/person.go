// Package person reports whether two spellings of a name may refer to the same person. Do not call it while applying a
// replicated command: its results depend on the Unicode version, so agents could disagree.
package person

import (
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// lookAlikes maps Greek and Cyrillic letters and digits to the Latin letters that they resemble. It maps i to l because
// a capital I resembles l.
var lookAlikes = strings.NewReplacer(
	"α", "a", "а", "a", "β", "b", "в", "b", "ь", "b", "с", "c", "ϲ", "c", "ԁ", "d", "е", "e", "ε", "e", "һ", "h", "η", "n",
	"і", "l", "ι", "l", "ӏ", "l", "ı", "l", "i", "l", "1", "l", "ј", "j", "к", "k", "κ", "k", "м", "m", "ν", "v",
	"н", "h", "ո", "n", "ο", "o", "о", "o", "օ", "o", "0", "o", "ρ", "p", "р", "p", "ԛ", "q", "г", "r", "ѕ", "s",
	"τ", "t", "т", "t", "υ", "u", "ѵ", "v", "ԝ", "w", "ω", "w", "χ", "x", "х", "x", "γ", "y", "у", "y", "ү", "y")

// capitals maps the Greek letters whose upper and lower case resemble different Latin letters.
var capitals = strings.NewReplacer("η", "h", "ζ", "z", "μ", "m", "ν", "n", "υ", "y")

// strokes maps letters that Unicode does not decompose to their common plain spelling.
var strokes = strings.NewReplacer("ø", "o", "ł", "l", "đ", "d", "ħ", "h", "ŧ", "t", "æ", "ae", "œ", "oe")

// Key normalizes a name by ignoring case, accents, punctuation, spaces and look-alike letters of other scripts. It
// returns "" for a name without letters or digits.
func Key(name string) string { return lookAlikes.Replace(letters(name)) }

// Same reports whether two names look alike in lower or upper case.
func Same(a, b string) bool {
	a, b = letters(a), letters(b)
	return lookAlikes.Replace(a) == lookAlikes.Replace(b) ||
		lookAlikes.Replace(capitals.Replace(a)) == lookAlikes.Replace(capitals.Replace(b))
}

// letters folds case and keeps only letters, digits and significant vowel marks.
func letters(name string) string {
	name = cases.Fold().String(norm.NFKD.String(name))
	return strokes.Replace(strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || vowel(r) {
			return r
		}
		return -1
	}, name))
}

// vowel reports whether r is a mark that distinguishes names, as in Hindi and Thai. Accents and the optional vowels of
// Arabic and Hebrew do not.
func vowel(r rune) bool {
	return unicode.Is(unicode.Other_Alphabetic, r) && !unicode.In(r, unicode.Inherited, unicode.Arabic, unicode.Hebrew)
}
