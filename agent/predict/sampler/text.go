package sampler

import (
	"slices"
	"strings"

	"foreshadow/forecast/series"
	"foreshadow/sql/lexer"
	"foreshadow/sql/statement"
)

// sampledText is a row of texts.sql.
type sampledText struct {
	QueryID     int64
	Text        string
	IsTruncated bool
}

// stored returns the text that the agent keeps for a statement.
func (t sampledText) stored() string {
	switch {
	case ownText.MatchString(t.Text):
		return series.OwnStatement
	case t.IsTruncated:
		return sanitize(t.Text) + statement.TruncationMark
	}
	return sanitize(t.Text)
}

// masked replaces string literals, because an unnormalized entry may contain a password or client data.
const masked = "'...'"

// utilityWords start the statements in which pg_stat_statements may keep numeric constants, which can be client data.
var utilityWords = []string{"call", "copy", "create", "declare", "execute", "explain", "set"}

// sanitize removes comments from a statement, collapses whitespace, and masks strings and unnormalized numbers. Quoted
// identifiers are kept. A text that is truncated inside a comment or string ends there.
func sanitize(text string) string {
	var out strings.Builder
	end, unnormalized := 0, false
	for t := range lexer.Tokens(text) {
		if t.Kind == lexer.Comment {
			continue
		}
		if out.Len() > 0 && t.From > end {
			out.WriteByte(' ')
		}
		end = t.To
		if out.Len() == 0 {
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
