package placeholder

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// maxPlaceholderLength bounds the numbers that are tried as lengths.
const maxPlaceholderLength = 4096

// commonTexts has SQL for the input of all common types other than strings. A type rejects those of the others.
var commonTexts = []string{
	`jsonb_build_object('excluded', "fs$n")`, `0`, `1`, `"fs$n"`, `-"fs$n"`, `0.5`, `1000000 + "fs$n"`, `md5("fs$n"::text)`,
	`timestamp '1970-01-01' + "fs$n" * interval '1 second'`, `date '1970-01-01' - "fs$n"::int`,
	`date '2100-01-01' + "fs$n"::int`, `inet '10.0.0.0' + "fs$n"`, `lpad(to_hex("fs$n"), 12, '0')`,
	`ARRAY["fs$n"]`, `ARRAY[md5("fs$n"::text)]`, `format('[%s,%1$s]', "fs$n")`,
	`format('[%s,%1$s]', date '1970-01-01' + "fs$n"::int)`, `point("fs$n", 0)`, `'{}'`, `''`,
}

// placeholderTexts returns SQL for the input texts of a column's candidates. They depend only on the row number and on
// the constants in the conditions. A copy of another column could evade that column's privileges.
func placeholderTexts(c *dataset.Column, conditions []string) []string {
	var constants []string
	for token := range lexer.Tokens(strings.Join(conditions, " ")) {
		if token.Kind == lexer.Literal || token.Kind == lexer.Numeral {
			constants = append(constants, token.Value)
		}
	}

	constants = withoutDuplicates(constants)
	if c.IsText() || c.Is(types.Bytea) {
		return withoutDuplicates(stringCandidates(c, constants))
	}

	texts := slices.Clone(commonTexts)
	if c.Enum {
		texts = []string{"enum_first(NULL::" + c.TypeName + ")", "enum_last(NULL::" + c.TypeName + ")"}
	}

	var members []string
	for _, constant := range constants {
		literal := quote.Literal(constant)
		members = append(members, literal+`, "fs$n"::text`)
		texts = append(texts, literal, literal+`::numeric + 1`, literal+`::numeric + "fs$n"`, literal+"::date + 1",
			fmt.Sprintf(`array_fill("fs$n", ARRAY[least(%s::int, %d)])`, literal, maxPlaceholderLength))
	}
	return append(texts, "jsonb_build_object("+strings.Join(members, ", ")+")")
}

// stringCandidates tries each constant as a value, a length, a prefix, a LIKE pattern and a regular expression.
func stringCandidates(c *dataset.Column, constants []string) []string {
	texts := []string{`'excluded-' || "fs$n"`, `"fs$n"`, `'excluded-' || "fs$n" || '@example.invalid'`}
	patterns := []string{"", "[0-9]+"}
	lengths := []int{0}
	if c.TypMod > 4 {
		lengths = append(lengths, min(int(c.TypMod)-4, maxPlaceholderLength))
	}

	like := strings.NewReplacer(`\\`, "", "%", ".*")
	for _, constant := range constants {
		texts = append(texts, quote.Literal(constant))
		if n, err := strconv.Atoi(constant); err == nil && n <= maxPlaceholderLength {
			lengths = append(lengths, n, n+1)
		} else {
			patterns = append(patterns, like.Replace(regexp.QuoteMeta(constant)), constant)
		}
	}

	for _, pattern := range patterns {
		parsed, err := syntax.Parse(pattern, syntax.Perl)
		if err != nil {
			continue
		}
		for _, length := range lengths {
			texts = append(texts, matchingText(parsed, length))
		}
	}
	return append(texts, `'{}'`)
}

// matchingText returns SQL for a text that matches a pattern, and that encodes the row number in its variable characters.
// A length of 0 leaves room for any row number.
func matchingText(pattern *syntax.Regexp, length int) string {
	form := textForm{spare: 8}
	if length > 0 {
		var shortest textForm
		shortest.add(pattern)
		form.spare = max(0, length-len(shortest.alphabets))
	}

	form.add(pattern)
	for range form.spare {
		form.alphabets = append(form.alphabets, alphanumerics[:36])
	}

	const maxRows = 1 << 36
	var parts []string
	var constant strings.Builder
	weight := int64(1)
	for _, alphabet := range form.alphabets {
		if len(alphabet) == 1 || weight > maxRows {
			constant.WriteRune(alphabet[0])
			continue
		}
		parts = append(parts, quote.Literal(constant.String()),
			fmt.Sprintf(`substr(%s, ("fs$n" / %d %% %d)::int + 1, 1)`, quote.Literal(string(alphabet)), weight, len(alphabet)))
		constant.Reset()
		weight *= int64(len(alphabet))
	}
	return strings.Join(append(parts, quote.Literal(constant.String())), " || ")
}

var alphanumerics = []rune("0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")

// textForm lists the possible characters at each position of a text.
type textForm struct {
	alphabets [][]rune
	spare     int // characters that optional repetitions should still add
}

func (f *textForm) add(pattern *syntax.Regexp) {
	switch pattern.Op {
	case syntax.OpLiteral:
		for _, r := range pattern.Rune {
			f.alphabets = append(f.alphabets, []rune{r})
		}
	case syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		f.alphabets = append(f.alphabets, alphabetOf(pattern))
	case syntax.OpConcat:
		for _, part := range pattern.Sub {
			f.add(part)
		}
	case syntax.OpCapture, syntax.OpAlternate:
		f.add(pattern.Sub[0])
	case syntax.OpStar:
		f.repeat(pattern.Sub[0], 0, -1)
	case syntax.OpPlus:
		f.repeat(pattern.Sub[0], 1, -1)
	case syntax.OpRepeat:
		f.repeat(pattern.Sub[0], pattern.Min, pattern.Max)
	case syntax.OpEndText:
		f.spare = 0
	default: // it matches the empty text
	}
}

// repeat has no upper limit if most is -1.
func (f *textForm) repeat(pattern *syntax.Regexp, least, most int) {
	for range least {
		f.add(pattern)
	}
	for n := least; n != most && f.spare > 0; n++ {
		f.spare--
		f.add(pattern)
	}
}

// alphabetOf returns characters of a class. They differ even in an index that ignores case.
func alphabetOf(class *syntax.Regexp) (alphabet []rune) {
	if len(class.Rune) == 0 {
		return alphanumerics[:36]
	}
	for _, r := range alphanumerics {
		for bounds := range slices.Chunk(class.Rune, 2) {
			if bounds[0] <= r && r <= bounds[1] && !slices.Contains(alphabet, unicode.ToLower(r)) {
				alphabet = append(alphabet, r)
			}
		}
	}
	if alphabet == nil {
		return []rune{max(class.Rune[0], ' ')}
	}
	return alphabet
}

func withoutDuplicates(texts []string) (distinct []string) {
	for _, text := range texts {
		if !slices.Contains(distinct, text) {
			distinct = append(distinct, text)
		}
	}
	return distinct
}
