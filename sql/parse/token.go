package parse

import (
	"strings"
	"unicode/utf8"

	"foreshadow/sql/lexer"
	"foreshadow/sql/sqlerr"
)

type kind uint8

const (
	end kind = iota
	word
	quotedWord
	text
	number
	symbol
)

// token is one lexical unit. value is its meaning, raw its source text, and at its byte offset.
type token struct {
	kind  kind
	value string
	raw   string
	at    int
}

// lex tokenizes a statement for the grammar, in which each character of an operator is a symbol. Invalid input, and the
// forms of constants that the grammar lacks, become symbols that no rule accepts.
func lex(sql string) []token {
	var out []token
	for l := range lexer.Tokens(sql) {
		t := token{kind: symbol, raw: sql[l.From:l.To], at: l.From}
		switch {
		case l.Kind == lexer.Comment && t.raw[0] != '\\':
			continue
		case l.Kind == lexer.Comment: // a psql command
			t.raw = `\`
		case l.Kind == lexer.Operator:
			for i := range len(t.raw) {
				out = append(out, token{symbol, t.raw[i : i+1], t.raw[i : i+1], t.at + i})
			}
			continue
		case l.Unterminated:
		case l.Kind == lexer.Mark:
			t.value = l.Value
		case l.Kind == lexer.Word:
			t.kind, t.value = word, l.Value
		case l.Kind == lexer.QuotedName && t.raw[0] == '"':
			t.kind, t.value = quotedWord, l.Value
		case l.Kind == lexer.Literal && strings.IndexByte("'$eE", t.raw[0]) >= 0:
			t.kind, t.value = text, l.Value
		case l.Kind == lexer.Numeral && strings.Trim(t.raw, "0123456789.eE+-") == "":
			t.kind, t.value = number, l.Value
		}
		out = append(out, t)
	}
	return append(out, token{kind: end, at: len(sql)})
}

// position converts a byte offset to PostgreSQL's 1-based character position.
func position(sql string, at int) int { return utf8.RuneCountInString(sql[:min(at, len(sql))]) + 1 }

// unexpected returns PostgreSQL's syntax error for a token.
func unexpected(sql string, t token) *sqlerr.Error {
	if t.kind == end {
		return sqlerr.New(sqlerr.SyntaxError, "syntax error at end of input").At(position(sql, t.at))
	}
	e := sqlerr.New(sqlerr.SyntaxError, "syntax error at or near \"%s\"", t.raw).At(position(sql, t.at))
	if t.kind == symbol && len(t.value) > 1 && t.value[0] == '$' {
		return e.WithHint("This statement takes no parameters. Write the value into its text.")
	}
	return e
}
