package migrations

import (
	"regexp"
	"strings"

	"foreshadow/sql/lexer"
)

// downMarker matches a whole comment that begins a down section: those of known tools, also if they are misplaced or
// misspelled, and headings such as "-- DOWN".
var downMarker = regexp.MustCompile(`(?i)^\W*(` +
	`(\+\w+|migrate|migration)\W+(down|undo|rollback)( \w+:\w+| notransaction)?|` +
	`(downs?|undo|rollback|revert)(\W+(migration|script|section))?|down migration\b.*|` +
	`create above / drop below)\W*$`)

func isDownMarker(comment string) bool { return downMarker.MatchString(comment) }

// ownComments returns the comments for Foreshadow, such as allow-loss, that precede the first down section.
func ownComments(text string) string {
	var out strings.Builder
	for token := range lexer.Tokens(text) {
		comment := text[token.From:token.To]
		if token.Kind != lexer.Comment {
			continue
		}
		if isDownMarker(comment) {
			break
		}
		if strings.Contains(comment, "foreshadow:") {
			out.WriteString(strings.ToValidUTF8(comment, "?") + "\n")
		}
	}
	return out.String()
}
