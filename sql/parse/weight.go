package parse

import "strings"

// Weight returns a statement's length without constants, parameters, their casts, commas and parentheses, and the
// number of constants and parameters. Long lists of constants are cheap because they take linear time; other syntax may
// not.
func Weight(sql string) (weight, listed int) {
	sign, cast := true, false // a sign here belongs to a constant; a type name follows
	for at := skipSpace(sql, 0); at < len(sql); at = skipSpace(sql, at) {
		t := next(sql, at)
		at += len(t.raw)
		switch {
		case t.kind == text, t.kind == number, t.kind == symbol && len(t.raw) > 1 && t.raw[0] == '$',
			constants[t.value] && t.kind == word:
			listed++
			sign, cast = false, false
		case t.kind == symbol && strings.Contains(",()", t.raw):
			sign, cast = true, false
		case t.kind == symbol && t.raw == ":", cast:
			cast = true
		case sign && t.kind == symbol && (t.raw == "-" || t.raw == "+"):
		default:
			weight += len(t.raw)
			sign = false
		}
	}
	return weight, listed
}

var constants = map[string]bool{"null": true, "true": true, "false": true}
