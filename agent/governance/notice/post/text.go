package post

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"
)

// Line encodes v as JSON with all nonprintable characters escaped, so that user text cannot control a terminal, reverse
// the text direction or imitate a space.
func Line(v any) []byte {
	plain, err := json.Marshal(v)
	if err != nil {
		panic(err) // callers pass only strings, numbers and times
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

// Code formats text as inline code, where chat services do not expand links or mentions.
func Code(text string) string { return "`" + inCode.Replace(Visible(text)) + "`" }

// Block formats multiline text as a code block.
func Block(text string) string { return "```\n" + inBlock.Replace(Visible(text)) + "\n```" }

// Visible replaces characters that could disguise text, such as bidirectional overrides.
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

// A backtick becomes a similar character that has no meaning in Markdown or SQL. Slack interprets &, < and > even in
// code.
var (
	signs   = []string{"`", "ˋ", "&", "&amp;", "<", "&lt;", ">", "&gt;"}
	inBlock = strings.NewReplacer(signs...)
	inCode  = strings.NewReplacer(append(signs, "\n", " ")...)
)
