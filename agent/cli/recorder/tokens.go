package recorder

import (
	"slices"
	"strings"

	"foreshadow/sql/lexer"
)

// A tokenList is a statement without its comments and its semicolon.
type tokenList []lexer.Token

func scan(text string) tokenList {
	tokens := make(tokenList, 0, len(text)/6)
	for token := range lexer.Tokens(text) {
		switch {
		case token.Kind == lexer.Comment, token.Is(";"):
		case token.Kind == lexer.Literal && tokens.at(len(tokens)-1).Kind == lexer.Literal: // continued on a new line
			tokens[len(tokens)-1].To = token.To
		default:
			tokens = append(tokens, token)
		}
	}
	return tokens
}

// at returns an empty token for a position outside the list.
func (l tokenList) at(i int) lexer.Token {
	if i < 0 || i >= len(l) {
		return lexer.Token{Kind: lexer.Mark}
	}
	return l[i]
}

// from returns the tokens from a position on.
func (l tokenList) from(i int) tokenList { return l[min(i, len(l)):] }

// elementEnd returns the position of the comma or the closing bracket that ends the list element at a position.
func (l tokenList) elementEnd(i int) int {
	for depth := 0; i < len(l); i++ {
		switch {
		case depth == 0 && isAny(l[i], ",", ")", "]"):
			return i
		case isAny(l[i], "(", "["):
			depth++
		case isAny(l[i], ")", "]"):
			depth--
		}
	}
	return len(l)
}

// closing returns the position of the bracket that closes the one at a position.
func (l tokenList) closing(i int) int {
	i = l.elementEnd(i + 1)
	for l.at(i).Is(",") {
		i = l.elementEnd(i + 1)
	}
	return i
}

// words returns the values of the tokens, separated by spaces.
func (l tokenList) words() string {
	values := make([]string, len(l))
	for i, token := range l {
		values[i] = token.Value
	}
	return strings.Join(values, " ")
}

func isAny(token lexer.Token, values ...string) bool { return slices.ContainsFunc(values, token.Is) }

func isParameter(token lexer.Token) bool {
	return token.Kind == lexer.Mark && len(token.Value) > 1 && token.Value[0] == '$'
}

// wordSet returns the set of the words in a text.
func wordSet(text string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(text) {
		set[word] = true
	}
	return set
}
