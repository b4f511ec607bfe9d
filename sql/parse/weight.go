package parse

import (
	"strings"

	"foreshadow/sql/lexer"
)

// Weight returns a statement's length without constants, parameters, their casts, commas and parentheses, and the
// number of constants and parameters. Long lists of constants are cheap because they take linear time; other syntax may
// not.
func Weight(sql string) (weight, listed int) {
	sign, cast := true, false // a sign here belongs to a constant; a type name follows
	for t := range lexer.Tokens(sql) {
		switch {
		case t.Kind == lexer.Comment && sql[t.From] != '\\':
		case t.Kind == lexer.Literal && !t.Unterminated, t.Kind == lexer.Numeral, t.Kind == lexer.Word && constants[t.Value],
			t.Kind == lexer.Mark && len(t.Value) > 1: // a parameter
			listed++
			sign, cast = false, false
		case t.Is(","), t.Is("("), t.Is(")"):
			sign, cast = true, false
		case t.Kind == lexer.Operator && strings.Contains(t.Value, ":"), cast:
			cast = true
		case sign && t.Kind == lexer.Operator && strings.Trim(t.Value, "+-") == "":
		default:
			weight += t.To - t.From
			sign = false
		}
	}
	return weight, listed
}

var constants = map[string]bool{"null": true, "true": true, "false": true}
