package post

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"
)

// Line writes JSON in which nothing can move a terminal's cursor, turn the text's direction or pass for a space: users
// choose names and reasons.
func Line(v any) []byte {
	plain, err := json.Marshal(v)
	if err != nil {
		panic(err) // callers have only texts, numbers and times
	}
	out := make([]byte, 0, len(plain))
	for _, r := range string(plain) {
		switch high, low := utf16.EncodeRune(r); {
		case unicode.IsPrint(r):
			out = append(out, string(r)...)
		case high == unicode.ReplacementChar:
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = fmt.Appendf(out, `\u%04x\u%04x`, high, low)
		}
	}
	return out
}

// Code writes a text as code, in which chats look neither for links nor for signs that call everybody.
func Code(text string) string { return "`" + inCode.Replace(Visible(text)) + "`" }

// Block writes a text of several lines, such as a statement, as code.
func Block(text string) string { return "```\n" + inBlock.Replace(Visible(text)) + "\n```" }

// Visible replaces what could make a text look like another one, such as signs that turn its direction.
func Visible(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsPrint(r) || r == '\n':
			return r
		case unicode.IsSpace(r):
			return ' '
		}
		return unicode.ReplacementChar
	}, text)
}

// A sign that would end the code becomes one that looks alike and ends nothing in SQL either. Slack reads the others
// before all else.
var (
	signs   = []string{"`", "ˋ", "&", "&amp;", "<", "&lt;", ">", "&gt;"}
	inBlock = strings.NewReplacer(signs...)
	inCode  = strings.NewReplacer(append(signs, "\n", " ")...)
)
