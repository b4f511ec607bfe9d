package lexer

import (
	"regexp"
	"slices"
	"strings"
)

// foldedList is the length in bytes above which Fold omits a list.
const foldedList = 40

var plainName = regexp.MustCompile(`^[a-z_][a-z0-9_]*$`)

// Fold returns a statement on one line of at most width characters, for display. It shortens a longer one in stages,
// so that FROM and WHERE remain: it removes quotes, then lists of columns and values, then the joins, then the end.
func Fold(text string, width int) string {
	for _, shorten := range []func(string) string{strings.TrimSpace, unquoteNames, foldLists, foldJoins} {
		if text = strings.Join(strings.Fields(shorten(text)), " "); len([]rune(text)) <= width {
			return text
		}
	}
	return string([]rune(text)[:width-3]) + "..."
}

func unquoteNames(text string) string {
	var out strings.Builder
	end := 0
	for t := range Tokens(text) {
		if t.Kind == QuotedName && plainName.MatchString(t.Value) {
			out.WriteString(text[end:t.From] + t.Value)
			end = t.To
		}
	}
	return out.String() + text[end:]
}

func foldLists(text string) string {
	text = foldClauses(text, []string{"select", "returning", "values"}, "from", "where", "union", "returning")
	switch command, _, _ := strings.Cut(strings.ToLower(text), " "); command {
	case "insert":
		return foldClauses(text, []string{"("})
	case "update":
		return foldClauses(text, []string{"set"}, "from", "where", "returning")
	}
	return text
}

func foldJoins(text string) string { return foldClauses(text, []string{"join"}, "where") }

// foldClauses omits what follows one of the starts, up to one of the ends or the closing parenthesis, if it is long.
func foldClauses(text string, starts []string, ends ...string) string {
	var out strings.Builder
	copied, from, depth := 0, -1, 0
	closeClause := func(at int) {
		if from >= 0 && at-from > foldedList {
			out.WriteString(text[copied:from] + " ... ")
			copied = at
		}
		from = -1
	}

	for t := range Tokens(text) {
		switch {
		case from < 0:
		case depth == 0 && (t.Is(")") || slices.ContainsFunc(ends, t.Is)):
			closeClause(t.From)
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		}
		if from < 0 && slices.ContainsFunc(starts, t.Is) {
			from = t.To
		}
	}
	closeClause(len(text))
	return out.String() + text[copied:]
}
