// Package summary formats the description of a request that its approvers read. The plan's type chooses the words; this
// package ensures that a user's text cannot imitate an item or control the terminal. It knows no kind of request.
package summary

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"foreshadow/sql/quote"
)

var (
	unprintable = regexp.MustCompile(`[\pC\p{Zl}\p{Zp}]`)
	wrappedLine = regexp.MustCompile(`.{1,112}(?: |$)|.{112}`) // fits 120 columns with the indent and psql's margins
)

// maxItem limits the characters of one item.
const maxItem = 1000

// Items is a summary. Extend it only with Add and List.
type Items []string

// Add appends an item, escaped and limited in length. An empty item is dropped.
func (s *Items) Add(format string, args ...any) {
	item := strings.TrimSpace(Escape(fmt.Sprintf(format, args...)))
	if all := []rune(item); len(all) > maxItem {
		item = fmt.Sprintf("%s... (%d more characters are in the plan)", string(all[:maxItem]), len(all)-maxItem)
	}
	if item != "" {
		*s = append(*s, item)
	}
}

// String begins a line for each item. Continuation lines are indented, so a user's text cannot imitate an item.
func (s Items) String() string {
	return quote.Join(s, "\n", func(item string) string {
		return strings.Join(wrappedLine.FindAllString(item, -1), "\n    ")
	})
}

// Escape replaces control characters and line breaks with backslash sequences.
func Escape(text string) string {
	return unprintable.ReplaceAllStringFunc(text, func(c string) string {
		return strings.Trim(strconv.Quote(c), `"`)
	})
}
