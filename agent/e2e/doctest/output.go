package doctest

import (
	"regexp"
	"slices"
	"strings"
)

// maxWidth is the width at which the manual wraps the lines of an output.
const maxWidth = 116

var (
	omission = regexp.MustCompile(`(?m)^\.\.\.\n`)
	// The agent wraps long notices at a greater width, and indents the next line by one space.
	wrappedNotice = regexp.MustCompile(`(?m)^(NOTICE: .{100,})\n( [^|\n]+)$`)
	number        = regexp.MustCompile(`\b\d+([.,]\d+)*\b`)
	// Whether a call of the load arrives while a migration briefly holds a lock is a matter of chance.
	briefBlock = regexp.MustCompile(`; blocked calls: \d+, the longest for [\d.]+ ms`)
)

// variableParts differ from run to run. Each has its own placeholder, so that a size cannot pass for a duration.
var variableParts = []struct {
	pattern     *regexp.Regexp
	placeholder string
}{
	{regexp.MustCompile(`\d{4}-\d\d-\d\d[ T]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d(:\d\d)?)?`), "<time>"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\d`), "<date>"},
	{regexp.MustCompile(`\b(\d+m)?\d+(\.\d+)? ?(ms|s|min)\b`), "<duration>"},
	{regexp.MustCompile(`\b\d+(\.\d+)? ?(bytes|[kMGT]B)\b`), "<size>"},
	{regexp.MustCompile(`\b[0-9A-F]+/[0-9A-F]{6,8}\b`), "<lsn>"},
	{regexp.MustCompile(`\b[0-9a-f]{12,}\b`), "<hash>"},
	{regexp.MustCompile(`\brehearsal \d+`), "<rehearsal>"},
	{regexp.MustCompile(`---+`), "---"},
}

// normalize removes the padding and the line breaks of an output, and replaces its variable parts.
func normalize(text string, measured bool) string {
	text = strings.Join(strings.Fields(text), " ")
	if measured {
		text = briefBlock.ReplaceAllString(text, "")
	}

	for _, part := range variableParts {
		text = part.pattern.ReplaceAllString(text, part.placeholder)
	}
	if measured {
		return number.ReplaceAllString(text, "<number>")
	}
	return text
}

// matches reports whether the manual shows what was printed.
func matches(shown, printed string, measured bool) bool {
	var parts []string
	for _, part := range omission.Split(shown, -1) {
		parts = append(parts, regexp.QuoteMeta(strings.TrimLeft(normalize(part, measured)+" ", " ")))
	}
	return regexp.MustCompile("^" + strings.Join(parts, "(.* )?") + "$").MatchString(normalize(printed, measured) + " ")
}

// excerpt returns the lines that replace an outdated output. Each part between omissions keeps its length, and starts at
// the next line with the same first word. If there is no such line, nothing is omitted.
func excerpt(shown, printed string) []string {
	all := wrap(printed)
	parts := omission.Split(shown, -1)
	rest := all
	var lines []string
	for i, part := range parts {
		if i > 0 {
			lines = append(lines, "...")
		}
		if i > 0 && part != "" {
			start := slices.IndexFunc(rest, func(line string) bool { return firstWord(line) == firstWord(part) })
			if start < 0 {
				return all
			}
			rest = rest[start:]
		}

		length := min(strings.Count(part, "\n"), len(rest))
		lines = append(lines, rest[:length]...)
		rest = rest[length:]
	}

	if strings.HasSuffix(shown, "\n...\n") {
		return lines
	}
	return append(lines, rest...)
}

func firstWord(text string) string {
	word, _, _ := strings.Cut(normalize(text, true), " ")
	return word
}

// wrap splits a text into lines, and breaks the long ones between words.
func wrap(text string) (lines []string) {
	for wrappedNotice.MatchString(text) {
		text = wrappedNotice.ReplaceAllString(text, "$1$2")
	}

	for line := range strings.SplitSeq(strings.Trim(text, "\n"), "\n") {
		line = strings.TrimRight(line, " ")
		indentation := strings.Repeat(" ", len(line)-len(strings.TrimLeft(line, " "))+2)
		for len(line) > maxWidth {
			end := strings.LastIndex(line[:maxWidth+1], " ")
			if end <= len(indentation) {
				break
			}
			lines = append(lines, line[:end])
			line = indentation + line[end+1:]
		}
		lines = append(lines, line)
	}
	return lines
}
