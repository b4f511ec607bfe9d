package masking

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"foreshadow/sql/lexer"
)

// condition analyzes a check constraint or an index predicate, as printed by pg_get_expr. Masking preserves the length
// of a text, the class of each character, and a number's sign and digit count. An expression that tests only these
// properties has the same result for masked and original rows.
type condition struct {
	masked    map[string]*Column // by name; "value" in a domain constraint
	constants bool               // constants compared with masked columns are masked too
}

var castWords = []string{"varying", "precision", "with", "without", "time", "zone"}

// parse returns the tokens of an expression without casts, collations and redundant parentheses.
func parse(expression string) []lexer.Token {
	all := lexer.Scan(expression)
	var out []lexer.Token
	for i := 0; i < len(all); i++ {
		cast := all[i].Is("::")
		if !cast && !all[i].Is("collate") {
			out = append(out, all[i])
			continue
		}
		for i++; i+2 < len(all) && all[i+1].Is("."); i += 2 {
		}
		for cast && i+1 < len(all) && slices.Contains(castWords, all[i+1].Value) {
			i++
		}
		for cast && i+1 < len(all) && (all[i+1].Is("(") || all[i+1].Is("[")) {
			for i++; i < len(all) && !all[i].Is(")") && !all[i].Is("]"); i++ {
			}
		}
	}
	return unwrap(out)
}

// is returns a test for a keyword, an operator or a mark.
func is(value string) func(lexer.Token) bool { return func(t lexer.Token) bool { return t.Is(value) } }

// isCall reports whether token i is the name of a function.
func isCall(tokens []lexer.Token, i int) bool {
	return tokens[i].Name() && i+1 < len(tokens) && tokens[i+1].Is("(")
}

// keywords can precede a parenthesis without being function names.
var keywords = []string{"and", "or", "not", "in", "any", "all", "is", "from", "array", "when", "then", "else", "case"}

// unwrap removes parentheses around single names and constants, except in function calls.
func unwrap(tokens []lexer.Token) []lexer.Token {
	for i := 0; i+2 < len(tokens); i++ {
		call := i > 0 && tokens[i-1].Name() && !slices.Contains(keywords, tokens[i-1].Value)
		if tokens[i].Is("(") && tokens[i+2].Is(")") && tokens[i+1].Kind != lexer.Mark && !call {
			tokens = slices.Concat(tokens[:i], tokens[i+1:i+2], tokens[i+3:])
			i = max(i-2, -1)
		}
	}
	return tokens
}

func strip(tokens []lexer.Token) []lexer.Token {
	for len(tokens) > 1 && tokens[0].Is("(") && matching(tokens) == len(tokens)-1 {
		tokens = tokens[1 : len(tokens)-1]
	}
	return tokens
}

func matching(tokens []lexer.Token) int {
	depth := 0
	for i, t := range tokens {
		switch {
		case t.Is("("):
			depth++
		case t.Is(")"):
			if depth--; depth == 0 {
				return i
			}
		}
	}
	return -1
}

func split(tokens []lexer.Token, keyword string) [][]lexer.Token {
	var out [][]lexer.Token
	depth, start := 0, 0
	for i, t := range tokens {
		switch {
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		case depth == 0 && t.Is(keyword):
			out, start = append(out, tokens[start:i]), i+1
		}
	}
	return append(out, tokens[start:])
}

func (c condition) column(t lexer.Token) *Column {
	if !t.Name() {
		return nil
	}
	return c.masked[t.Value]
}

// preserved reports whether masking preserves the result of a condition.
func (c condition) preserved(tokens []lexer.Token) bool {
	tokens = strip(tokens)
	if !slices.ContainsFunc(tokens, func(t lexer.Token) bool { return c.column(t) != nil }) {
		return true
	}
	if slices.ContainsFunc(tokens, is("case")) {
		return false
	}
	for _, keyword := range []string{"or", "and", "=", "<>"} {
		parts := split(tokens, keyword)
		if len(parts) == 1 || keyword != "or" && keyword != "and" && slices.ContainsFunc(parts, isValue) {
			continue
		}
		return !slices.ContainsFunc(parts, func(part []lexer.Token) bool { return !c.preserved(part) })
	}
	if tokens[0].Is("not") {
		return c.preserved(tokens[1:])
	}
	return c.comparison(tokens)
}

// isValue reports whether an operand is anything other than a parenthesized condition.
func isValue(tokens []lexer.Token) bool { return len(tokens) == 0 || len(strip(tokens)) == len(tokens) }

// normalize normalizes a comparison, with x and y for masked columns, L for strings and N for numbers.
func (c condition) normalize(tokens []lexer.Token) (shape string, columns []*Column, constants []string) {
	var out []string
	for _, t := range tokens {
		col := c.column(t)
		switch {
		case col != nil:
			if !slices.Contains(columns, col) {
				columns = append(columns, col)
			}
			out = append(out, string(rune('x'+slices.Index(columns, col))))
		case t.Kind == lexer.Literal:
			constants, out = append(constants, t.Value), append(out, "L")
		case t.Kind == lexer.Numeral:
			constants, out = append(constants, t.Value), append(out, "N")
		default:
			out = append(out, t.Value)
		}
	}
	return strings.Join(out, " "), columns, constants
}

var (
	nullTest   = regexp.MustCompile(`^x is (not )?null$|^num_(non)?nulls \( (\w+ , )*\w+ \) [<=>]+ N$`)
	lengthTest = regexp.MustCompile(`^(length|char_length|character_length|octet_length|bit_length) \( ` +
		`(x|btrim \( x \)|trim \( both from x \)) \) [<=>]+ N$`)
	caseTest  = regexp.MustCompile(`^(lower|upper) \( x \) = x$|^x = (lower|upper) \( x \)$`)
	shapeTest = regexp.MustCompile(`^jsonb?_typeof \( x \) (=|<>) L$|` +
		`^(array_length \( x , N \)|cardinality \( x \)) [<=>]+ N$`)
	textTest     = regexp.MustCompile(`^(x|btrim \( x \)|trim \( both from x \)) (=|<>) L$`)
	positionTest = regexp.MustCompile(`^(position \( L in x \)|strpos \( x , L \)) [<=>]+ N$`)
	patternTest  = regexp.MustCompile(`^x !?~\*? L$`)
	likeTest     = regexp.MustCompile(`^x !?~~\*? L$`)
	constantTest = regexp.MustCompile(`^x (=|<>) (L|(any|all) array \[ L( , L)* \])$`)
	numberTest   = regexp.MustCompile(`^x ([<=>]+) (- )?[LN]$`)
)

// comparison reports whether masking preserves the result of a single comparison.
func (c condition) comparison(tokens []lexer.Token) bool {
	shape, columns, constants := c.normalize(tokens)
	if slices.ContainsFunc(columns, func(col *Column) bool { return col.method == Null }) {
		return becomesUnknown(tokens)
	}
	if nullTest.MatchString(shape) {
		return true
	}
	if len(columns) != 1 {
		return (shape == "x <> y" || shape == "x = y") && columns[0].same(columns[1])
	}

	col := columns[0]
	if c.constants && col.injective() && constantTest.MatchString(strings.NewReplacer("( ", "", " )", "").Replace(shape)) {
		return true
	}
	if m := numberTest.FindStringSubmatch(shape); m != nil && col.number() {
		return keepsSide(col, m[1], strings.TrimSpace(m[2])+constants[0])
	}
	if !col.keepsForm() {
		return false
	}

	switch {
	case shapeTest.MatchString(shape), col.family == blobs && !col.array && lengthTest.MatchString(shape):
		return true
	case col.family != textual || col.array:
		return false
	case lengthTest.MatchString(shape), caseTest.MatchString(shape):
		return true
	case textTest.MatchString(shape), positionTest.MatchString(shape):
		return !hasLetters(constants[0])
	case likeTest.MatchString(shape):
		return !hasLetters(constants[0]) && !strings.Contains(constants[0], `\`)
	case patternTest.MatchString(shape):
		return onlyClasses(constants[0])
	}
	return false
}

// strictFunctions return NULL for NULL.
var strictFunctions = []string{"length", "char_length", "character_length", "octet_length", "lower", "upper", "btrim",
	"abs", "strpos", "any", "array"}

// becomesUnknown reports whether a comparison yields NULL when its column is NULL. In that case a check constraint
// passes and a partial index gains no rows.
func becomesUnknown(tokens []lexer.Token) bool {
	for i, t := range tokens {
		if t.Is("is") || isCall(tokens, i) && !slices.Contains(strictFunctions, t.Value) {
			return false
		}
	}
	return true
}

func hasLetters(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool { return positionOf(r).radix > 0 })
}

// keepsSide reports whether masking keeps numbers on the same side of a bound. That is the case if the bound is zero or
// lies where the digit count changes.
func keepsSide(col *Column, op, bound string) bool {
	v, err := strconv.ParseInt(strings.TrimSuffix(bound, ".0"), 10, 64)
	switch {
	case err != nil:
		return false
	case v == 0:
		return true
	case col.method == Noise:
		return false
	case v < 0:
		v = -v
		op = strings.NewReplacer("<", ">", ">", "<").Replace(op)
	}
	power := func(n int64) bool { return strings.TrimRight(strconv.FormatInt(n, 10), "0") == "1" }
	switch op {
	case ">=", "<":
		return power(v)
	case ">", "<=":
		return col.family == integers && power(v+1)
	}
	return false
}

// onlyClasses reports whether a regular expression uses only whole character classes, so that a masked text matches
// exactly when its original does. [a-z0-9]+@ qualifies; [a-f]+ and abc do not.
func onlyClasses(pattern string) bool {
	re, err := syntax.Parse(pattern, syntax.Perl)
	return err == nil && classes(re)
}

func classes(re *syntax.Regexp) bool {
	if re.Op == syntax.OpLiteral {
		return !hasLetters(string(re.Rune))
	}
	for span := range slices.Chunk(re.Rune, 2) { // the ranges of a character class
		for _, whole := range [][2]rune{{'0', '9'}, {'a', 'z'}, {'A', 'Z'}, {0x80, unicode.MaxRune}} {
			if span[0] <= whole[1] && span[1] >= whole[0] && (span[0] > whole[0] || span[1] < whole[1]) {
				return false
			}
		}
	}
	return !slices.ContainsFunc(re.Sub, func(sub *syntax.Regexp) bool { return !classes(sub) })
}

// listed returns the values to which a condition restricts a column, as in status IN ('open', 'closed').
func listed(tokens []lexer.Token, column string) []string {
	tokens = strip(tokens)
	if parts := split(tokens, "and"); len(parts) > 1 {
		for _, part := range parts {
			if values := listed(part, column); values != nil {
				return values
			}
		}
		return nil
	}

	var values []string
	for _, part := range split(tokens, "or") {
		c := condition{masked: map[string]*Column{column: {}}}
		shape, _, constants := c.normalize(slices.DeleteFunc(slices.Clone(part), func(t lexer.Token) bool {
			return t.Is("(") || t.Is(")")
		}))
		if shape == "x is null" {
			continue
		}
		if !listTest.MatchString(shape) {
			return nil
		}
		values = append(values, constants...)
	}
	return values
}

var listTest = regexp.MustCompile(`^x = (L|any array \[ L( , L)* \])$`)
