// Package markdown writes users' text into the Markdown of reports, so that GitHub and GitLab show it literally. It must
// not be used for chat messages, whose markup differs.
package markdown

import (
	"regexp"
	"strings"
)

var (
	// word excludes the characters that would end a code span or a table cell.
	word = regexp.MustCompile("[^ `|]+|.")

	// markup matches what a backslash disables, including GitLab's references such as !1 and %name.
	markup = regexp.MustCompile("[][\\\\`*_<>|&~#@$]|[!%][\\pL\\d\"]")

	// autolink matches addresses, mentions, references to issues, and emoji. Code hosts find these after they have
	// removed the backslashes, except in code.
	autolink = regexp.MustCompile(`(?i)://|www\.|.@|@.|#\d|\bgh-\d|(^|[^:]):[a-z+][\w+-]*:`)
)

// Text returns a text for a paragraph or a table cell, on one line. Words that could become links are written as code.
func Text(text string) string {
	return word.ReplaceAllStringFunc(oneLine(text), func(word string) string {
		if autolink.MatchString(word) {
			return "`" + word + "`"
		}
		return markup.ReplaceAllStringFunc(word, func(match string) string { return `\` + match })
	})
}

// Code returns a code span for a paragraph. A span has no escapes for a backtick or for a backslash before a bar, so a
// text with one of these characters is written as by Text.
func Code(text string) string {
	if line := oneLine(text); line != "" && !strings.ContainsAny(line, "`\\") {
		return "`" + line + "`"
	}
	return Text(text)
}

// CellCode is like Code, but for a table cell, which a bar would end even within a span.
func CellCode(text string) string {
	if strings.ContainsAny(text, "`\\") {
		return Text(text)
	}
	return strings.ReplaceAll(Code(text), "|", `\|`)
}

// SQLBlock returns a code block, with a fence that is longer than any in the text.
func SQLBlock(text string) string {
	fence := "```"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	return fence + "sql\n" + text + "\n" + fence
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
