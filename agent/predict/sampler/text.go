package sampler

import (
	"slices"
	"strings"

	"foreshadow/sql/lexer"
)

// masked replaces strings: an entry that PostgreSQL did not normalize may contain a password or a client's data.
const masked = "'...'"

// utilityWords begin the statements whose numbers pg_stat_statements may keep, and which can contain a client's data.
var utilityWords = []string{"call", "copy", "create", "declare", "execute", "explain", "set"}

// plain removes comments from a statement, collapses white space and masks strings, and numbers that were not normalized.
// Quoted names stay. A text cut off
// in a comment or string ends there.
func plain(text string) string {
	var out strings.Builder
	end, unnormalized := 0, false
	for t := range lexer.Tokens(text) {
		if t.Kind == lexer.Comment {
			continue
		}
		if out.Len() > 0 && t.From > end {
			out.WriteByte(' ')
		}
		if end = t.To; out.Len() == 0 {
			unnormalized = slices.ContainsFunc(utilityWords, t.Is)
		}
		if t.Kind == lexer.Literal || t.Kind == lexer.Numeral && unnormalized {
			out.WriteString(masked)
		} else {
			out.WriteString(text[t.From:t.To])
		}
	}
	return out.String()
}
