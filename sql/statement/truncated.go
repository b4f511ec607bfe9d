package statement

import (
	"regexp"
	"strings"
)

var firstRow = regexp.MustCompile(`(?is)^(.*?\binsert\s+into\s.*?\bvalues\s*\(.*?\))\s*,\s*\(`)

// Describe is like Parse, but also accepts a truncated INSERT of many rows, of which it reads the first one. The result
// then shows which table is written, but must not be run, because a clause such as ON CONFLICT may be missing.
func Describe(text string) (Statement, error) {
	if !strings.HasSuffix(text, TruncationMark) {
		return Parse(text)
	}
	if match := firstRow.FindStringSubmatch(text); match != nil {
		if s, err := Parse(match[1]); err == nil {
			return s, nil
		}
	}
	return Statement{}, ErrTruncated
}
