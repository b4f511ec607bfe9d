package recorder

import (
	"strings"

	"foreshadow/sql/lexer"
)

// A constant is treated in one of three ways:
//
//  1. If the grammar or the meaning needs it, it is part of the template's text (isFixed).
//  2. If it is probably part of the application's text, and safe, it is kept while all executions agree (keptText).
//  3. Otherwise it may be a test value or a secret, and becomes a parameter.

// A value is a parameter or a constant, with its sign or the name of its type.
type value struct {
	start, end int    // positions of tokens
	oid        uint32 // of the named type, or 0
	cast       string // the named type, if its OID is unknown
}

var comparisons = wordSet(`= <> != < > <= >= between and`)

// beforeValue lists the keywords that a parameter can follow. After other words, the grammar may need a constant.
var beforeValue = wordSet(`select distinct all where having on and or not case when then else like ilike between
	symmetric in from for by limit offset first next rows range groups placing leading trailing both returning variadic`)

// beforeString lists the further keywords that can be taken for the type of a string that follows them.
var beforeString = wordSet(`asymmetric content default document escape key ref value version`)

var intervalFields = wordSet(`year month day hour minute second`)

var jsonOperators = wordSet(`-> ->> #> #>> #- ?`)

// optionArguments gives the position of a function's argument that selects a unit, a format, a key or an object.
var optionArguments = map[string]int{"extract": 0, "date_part": 0, "date_trunc": 0, "timezone": 0, "nextval": 0,
	"currval": 0, "setval": 0, "current_setting": 0, "set_config": 0, "to_char": 1, "to_date": 1, "to_timestamp": 1,
	"encode": 1, "decode": 1, "string_agg": 1, "setweight": 1, "jsonb_set": 1, "json_extract_path": 1,
	"jsonb_extract_path": 1, "json_extract_path_text": 1, "jsonb_extract_path_text": 1, "json_table": 1}

// polymorphicFunctions accept any type, so the server cannot infer that of a parameter.
var polymorphicFunctions = wordSet(`concat concat_ws format json_build_object jsonb_build_object json_build_array
	jsonb_build_array json_object_agg jsonb_object_agg count`)

// valueAt returns the value that begins at a position.
func (n *normalizer) valueAt(i int) (value, bool) {
	v := value{start: i, end: i + 1}
	switch token := n.tokens[i]; {
	case isParameter(token), isConstant(token):
		return v, true
	case token.Is("-") && n.tokens.at(i+1).Kind == lexer.Numeral && !n.mayBeColumn(i-1):
		v.end++
		return v, n.acceptsParameter(i)
	case isAny(token, "null", "true", "false"):
		return v, n.isData(v) && n.acceptsParameter(i)
	case token.Name() && (typeOIDs[token.Value] != 0 || n.acceptsParameter(i)):
		return n.typedValueAt(i)
	}
	return v, false
}

// typedValueAt returns a string with the name of its type, as in date '2030-01-01'.
func (n *normalizer) typedValueAt(i int) (value, bool) {
	if first := n.tokens[i]; first.Kind == lexer.Word && (beforeValue[first.Value] || beforeString[first.Value]) {
		return value{}, false
	}

	end := n.tokens.typeNameEnd(i)
	constant := n.tokens.at(end)
	replacesString := isParameter(constant) && !intervalFields[n.tokens.at(end+1).Value] // in pg_stat_statements
	if constant.Kind != lexer.Literal && !replacesString {
		return value{}, false
	}

	v := value{start: i, end: end + 1, oid: typeOIDs[n.tokens[i:end].words()]}
	if v.oid == 0 {
		v.cast = n.joinTokens(i, end)
	}
	return v, true
}

// mayBeColumn reports whether a keyword of beforeValue may be a column's name here.
func (n *normalizer) mayBeColumn(i int) bool {
	return n.tokens.at(i-1).Is(".") || isAny(n.tokens.at(i), "first", "next", "rows", "range", "groups")
}

// acceptsParameter reports whether an expression can begin at a position.
func (n *normalizer) acceptsParameter(i int) bool {
	switch previous := n.tokens.at(i - 1); {
	case previous.Is("to"):
		return n.tokens.at(i - 2).Is("similar")
	case previous.Is(")"): // as in OPERATOR(pg_catalog.=)
		return n.tokens.at(i - 6).Is("operator")
	case previous.Kind == lexer.Word:
		return beforeValue[previous.Value]
	default:
		return previous.Kind == lexer.Operator || isAny(previous, "(", "[", ",")
	}
}

func (n *normalizer) isFixed(v value) bool {
	previous, constant, next, current := n.tokens.at(v.start-1), n.tokens[v.end-1], n.tokens.at(v.end), n.scope()
	isSubscript := current.kind == modifiers && isAny(previous, "[", ",") && isAny(next, "]", ",")
	switch {
	case isParameter(constant), mayContainComment(constant):
		return false
	case previous.Is("?") && namesSecret(n.tokens.at(v.start-2)): // also searches the values of an array
		return false
	case jsonOperators[previous.Value], isSubscript && constant.Kind == lexer.Literal:
		return isJSONKey(constant.Value)
	case isAny(previous, "zone", "escape", "uescape", "path"):
		return true
	case isAny(previous, "to", "default") && !n.acceptsParameter(v.start): // the marks of CYCLE
		return hasSafeForm(constant)
	case constant.Kind == lexer.Numeral:
		isSortKey := (current.clause == "order" || current.clause == "group") && isAny(previous, "by", ",", "(")
		isTautology := n.comparesDigits(v.start) || n.comparesDigits(v.start-2)
		return current.kind == modifiers || isSortKey && next.Kind != lexer.Operator || isTautology
	}

	position, hasOption := optionArguments[current.opener]
	isOption := hasOption && position == current.argument && isAny(previous, "(", ",")
	isTextSearch := strings.HasSuffix(current.opener, "to_tsquery") || current.opener == "to_tsvector"
	namesConfiguration := isTextSearch && previous.Is("(") && next.Is(",")
	namesObject := next.Is("::") && isAny(n.tokens.at(v.end+1), "regclass", "regconfig", "regtype", "regproc")
	hasFields := next.Kind == lexer.Word && intervalFields[next.Value]
	return isOption || namesConfiguration || namesObject || hasFields
}

// comparesDigits reports whether a condition such as 1 = 0 begins at a position.
func (n *normalizer) comparesDigits(i int) bool {
	return isAny(n.tokens.at(i), "0", "1") && isAny(n.tokens.at(i+1), "=", "<>", "!=") && isAny(n.tokens.at(i+2), "0", "1") &&
		n.tokens.at(i-1).Kind != lexer.Operator
}

// isData reports whether a value is compared or stored.
func (n *normalizer) isData(v value) bool {
	previous := n.tokens.at(v.start - 1)
	if isAny(n.tokens.at(v.end), "=", "<>", "!=") && previous.Kind != lexer.Operator {
		return true
	}
	if isAny(previous, "(", "[", ",") {
		return n.scope().kind >= typedData
	}
	isOperandOfAnd := previous.Is("and") && n.tokens[v.end-1].Kind == lexer.Word // otherwise it ends a BETWEEN
	return comparisons[previous.Value] && !isOperandOfAnd
}

// keptText returns the text of a constant that is probably part of the application's text, and safe, or "".
func (n *normalizer) keptText(v value) string {
	constant, current := n.tokens[v.end-1], n.scope()
	start, end := v.start, v.end
	if v.cast != "" { // the template has the type
		start = end - 1
	}

	// A driver that sends parameters does not interpolate values.
	if n.hasParameters {
		if current.resume > 0 { // the first element of a shortened list stands for the whole list
			if !isAny(n.tokens.at(end), ",", ")", "]") {
				return ""
			}
			end = current.resume
		}
		if !n.areSafe(v, n.tokens[start:end]) {
			return ""
		}
		return n.joinTokens(start, end)
	}

	isNeutral := isAny(constant, "0", "1") && v.end-v.start == 1 || constant.Kind == lexer.Literal && constant.Value == ""
	isRowCount := isAny(n.tokens.at(v.start-1), "limit", "first", "next")
	isCondition := isAny(constant, "true", "false") && current.kind == expressions && current.clause != "set"
	isMeaningful := isNeutral && !n.isData(v) || isRowCount || isCondition || n.tokens[v.start].Is("interval")
	if isMeaningful && !mayContainComment(constant) {
		return n.joinTokens(start, end)
	}
	return ""
}

// typeOf returns the type of the parameter that replaces a constant, or "" if the server can infer it.
func (n *normalizer) typeOf(v value) string {
	constant, current := n.tokens[v.end-1], n.scope()
	switch {
	case v.oid != 0:
		return typeName(v.oid)
	case v.cast != "", n.tokens.at(v.end).Is("::"), isAny(n.tokens.at(v.start-1), "limit", "offset", "first", "next"):
		return ""
	case n.isData(v) && current.kind != untypedData:
		return ""
	case constant.Kind == lexer.Literal && (polymorphicFunctions[current.opener] || n.tokens.at(v.end).Is("is")):
		return "text"
	}
	return constantType(constant)
}
