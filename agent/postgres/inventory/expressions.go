package inventory

import (
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
)

// expressionAttributes hold expressions. The server can print one expression with other casts after a dump and restore, or
// after a change of type and back.
var expressionAttributes = []string{"adbin", "conbin", "ev_action", "ev_qual", "indexprs", "indpred", "polqual", "polwithcheck", "tgqual"}

// Comparable returns the value of an attribute without what depends on how the object came to be.
func (o *Object) Comparable(attribute string) string {
	switch {
	case attribute == LastValue, slices.Contains(nameColumns, attribute) && o.HasChosenName():
		return ""
	case slices.Contains(expressionAttributes, attribute):
		return strings.Join(Terms(o.Attributes[attribute]), " ")
	}
	return o.Attributes[attribute]
}

// cast matches what the server adds to an expression for the types of its operands.
var cast = regexp.MustCompile(`::(?:character varying|text|bpchar|smallint|integer|bigint|numeric)(?:\[\])?`)

// Terms returns the tokens of an expression without casts and without the parentheses around a single term.
func Terms(expression string) (terms []string) {
	for token := range lexer.Tokens(cast.ReplaceAllString(expression, "")) {
		term := token.Value
		if token.Kind == lexer.Literal {
			term = "'" + term
		}
		terms = append(terms, term)

		last := len(terms) - 1
		switch {
		case term == "]": // an array counts as a single term
			first := lastIndex(terms, "[") - 1
			terms = append(terms[:first], strings.Join(terms[first:], "\x00"))
		case term == ")" && last >= 2 && terms[last-2] == "(":
			terms = append(terms[:last-2], terms[last-1])
		}
	}
	return terms
}

func lastIndex(terms []string, term string) int {
	for i, candidate := range slices.Backward(terms) {
		if candidate == term {
			return i
		}
	}
	return len(terms)
}
