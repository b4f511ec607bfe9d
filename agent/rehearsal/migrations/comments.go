package migrations

import (
	"regexp"
	"strings"

	"foreshadow/sql/lexer"
)

// downMarker matches a whole comment that begins a down section: those of known tools, also if they are misplaced or
// misspelled, and headings such as "-- DOWN".
var downMarker = regexp.MustCompile(`(?i)^\W*(` +
	`(\+\w+|goose|migrate|migration)\W+(down|undo|rollback)( \w+:\w+| notransaction)?|` +
	`(downs?|undo|rollback|revert)(\W+(migration|script|section))?|down migration\b.*|` +
	`create above / drop below)\W*$`)

func isDownMarker(comment string) bool { return downMarker.MatchString(comment) }

// findDownSection returns the offset of a down marker between two statements, or -1. The text must be what the tool runs.
func findDownSection(text string) int {
	marker := -1
	followsStatement := false
	for token := range lexer.Tokens(text) {
		switch {
		case token.Kind != lexer.Comment && marker >= 0:
			return marker
		case token.Kind != lexer.Comment:
			followsStatement = true
		case followsStatement && marker < 0 && isDownMarker(text[token.From:token.To]):
			marker = token.From
		}
	}
	return -1
}

func refuseDownSection(place string) error {
	return refuse(place, "a down section seems to begin here, and it would run too",
		"Correct or reword the comment that begins it, or name the file's tool with --tool.")
}

// checkUpSection refuses a down section that precedes the first match of a tool's own marker.
func checkUpSection(f *file, text string, marker *regexp.Regexp) error {
	if at := marker.FindStringIndex(text); at != nil {
		text = text[:at[0]]
	}
	if offset := findDownSection(text); offset >= 0 {
		return refuseDownSection(f.at(text, offset))
	}
	return nil
}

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

func hasStatement(text string) bool {
	for token := range lexer.Tokens(text) {
		if token.Kind != lexer.Comment {
			return true
		}
	}
	return false
}
