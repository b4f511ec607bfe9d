package online

import (
	"slices"

	"foreshadow/sql/lexer"
)

// routine is a function or procedure that uses a table whose columns become bigint. PostgreSQL does not track what a
// body depends on, so its text is searched for the constructs that the migration breaks.
type routine struct {
	Name, Source string
	Tables       map[string][]string // the relations that it names, also as NEW and OLD, with their changed integer columns
	Types        map[string]string   // the columns, parameters and functions whose types matter to operators
	Reordered    []string            // the relations whose changed columns move to the end
	ReturnsRow   bool                // it returns the row type of a reordered table
	NarrowResult bool                // its result has an integer column that is not widened
	Callees      []signature         // all functions whose names occur in it

	keys map[lexer.Token]bool // the tokens that stand for a changed column
}

// signature describes the parameters of a function.
type signature struct {
	Name     string
	Required int
	Narrow   []bool // for each parameter, whether its type is smallint or integer, or an array or domain of them
	Wide     []bool // for each parameter, whether it accepts bigint
}

// obstacle returns how the migration would break the routine and how to avoid that, or "".
func (r routine) obstacle() string {
	body := scanCode(r.Source).withBoundParameters()
	r.findKeys(body)

	for i, token := range body {
		if token.Name() && body.is(i+1, "(") && r.passesKeyAsInteger(token.Value, body[i+2:].arguments()) {
			return "passes the key to " + token.Value + "() as an integer (make that parameter bigint)"
		}
		if r.lacksOperator(body, i) {
			return "applies " + token.Value + " to the key, which needs an integer there (add a cast)"
		}
		if r.NarrowResult && body.is(i, "return") && body.is(i+1, "query") {
			if r.returnsKey(body[i+2:].until(";")) {
				return "returns the key as an integer (declare the result as bigint, and cast the key to it)"
			}
		}
		if len(r.Reordered) > 0 && r.usesColumnOrder(body, i) {
			return "depends on the order of the table's columns (list the columns by name)"
		}
	}
	return ""
}

// returnsKey reports whether a query may have a widened column in its result.
func (r routine) returnsKey(query code) bool {
	for i := range query {
		isResult := query.is(i, "returning") || query.is(i, "select") && !query.is(i-2, "in", "exists")
		if list := query[i:].until("from"); isResult && (r.carriesKey(list) || list.is(len(list)-1, "*")) {
			return true
		}
	}
	return false
}

// passesKeyAsInteger reports whether a call has a widened column in an argument for which no overload accepts bigint.
func (r routine) passesKeyAsInteger(function string, arguments []code) bool {
	for i, argument := range arguments {
		narrow, wide := false, false
		for _, s := range r.Callees {
			switch {
			case s.Name != function || len(arguments) < s.Required || len(arguments) > len(s.Narrow):
			case argument.is(1, "=>", ":="): // a named argument can be for any parameter
				narrow = narrow || slices.Contains(s.Narrow, true)
			default:
				narrow, wide = narrow || s.Narrow[i], wide || s.Wide[i]
			}
		}
		if narrow && !wide && r.carriesKey(argument) {
			return true
		}
	}
	return false
}

// usesColumnOrder reports whether the construct at position i matches a row's values with columns by position.
func (r routine) usesColumnOrder(body code, i int) bool {
	rest := body[i:].until(";")
	switch start := body.nameStart(i); {
	case body.is(i, "*") && body.is(i-1, "."):
		if table := r.resolve(body, i-2); table != "" && !slices.Contains(r.Reordered, table) {
			return false
		}
		byName := body.is(start-2, "to_json", "to_jsonb", "row_to_json", "hstore", "count")
		before := body[:i].lastStatement()
		compared := before.has("if", "elsif") && rest.has("then")
		return !byName && (before.has("insert") || !compared && !r.keepsWholeRow(rest))
	case body.is(i, "*") && body.is(i-1, "select", ",", "returning"):
		before := body[:i].lastStatement()
		if target := rest[len(rest.until("into")):]; rest.until("where").namesTable(r.Reordered) && len(target) > 2 {
			if target.is(1, "strict") {
				target = target[1:]
			}
			if r.hasOtherRowType(body, target[1].Value) {
				return true
			}
		}
		return (rest.namesTable(r.Reordered) || before.namesTable(r.Reordered)) && !body.is(i-3, "exists") &&
			(before.has("insert") && !body.is(i-1, "returning") || !r.keepsWholeRow(rest) && !body.is(i-4, "for"))
	case body.is(i, "new", "old") && !body.is(i, r.Reordered...):
		return false
	case body.is(i, "new", "old") && body.is(i-1, ":=", "=") && body.is(i+1, ";") && i > 1:
		return !body.is(i-2, "new", "old") && r.hasOtherRowType(body, body[i-2].Value)
	case body.is(i, "new", "old"):
		return body.is(i+1, "::") || body.is(i+1, ":=") && body.is(i+2, "row", "(")
	case body.is(i, r.Reordered...) && body.is(start-2, "insert"):
		return rest.until("(").has("values", "select", "with", "table") && !body.is(i+1, "default") ||
			body.is(i+2, "select")
	case body.is(i, r.Reordered...): // a row constructor's cast, or a row variable that is filled from a list
		return body.is(start-1, "::") && body.is(start-2, ")") || body.is(i+2, "rowtype") && body.fills(start-1)
	}
	return r.ReturnsRow && body.is(i, "select") && rest.until("from").has(",")
}

// hasOtherRowType reports whether a variable is declared neither as a record nor as a row of a reordered table.
func (r routine) hasOtherRowType(body code, variable string) bool {
	before := body.until(variable)
	declaration := body[len(before)-len(before.lastStatement()):].until(";")
	return !declaration.has("record") && !declaration.namesTable(r.Reordered)
}

// keepsWholeRow reports whether the * that begins rest goes into one variable, or into a result of the table's type.
func (r routine) keepsWholeRow(rest code) bool {
	into := len(rest.until("into"))
	if into == len(rest) {
		return r.ReturnsRow
	}
	return !rest[into:].until("from").has(",")
}
