package online

import (
	"slices"
	"strings"

	"foreshadow/sql/lexer"
)

var (
	// operandEnds lists the tokens that bind less tightly than arithmetic.
	operandEnds = strings.Fields(`, ; := = <> != < > <= >= || and or not is in between when then else if elsif select
		from where into using return perform as set on loop`)
	// typePreserving lists the functions whose result is bigint if an argument is.
	typePreserving = strings.Fields("abs mod min max sum unnest array_agg array_append generate_series")
)

// findKeys finds the tokens that stand for a changed column, also through an alias or a variable of its %TYPE.
func (r *routine) findKeys(body code) {
	r.keys = map[lexer.Token]bool{}
	var aliases []string
	for i := range body {
		if !r.isChangedColumn(body, i) {
			continue
		}

		r.keys[body[i]] = true
		switch start := body.nameStart(i); {
		case body.is(i+1, "as") && i+2 < len(body) && !body.is(start-2, "cast"):
			aliases = append(aliases, body[i+2].Value)
		case body.is(i+1, "%") && body.is(i+2, "type") && start > 0:
			aliases = append(aliases, body[start-1].Value)
		}
	}

	for i := range body {
		if body.is(i, aliases...) && (!body.is(i-1, ".") || r.resolve(body, i-2) == "") {
			r.keys[body[i]] = true
		}
	}
}

// isChangedColumn assumes that the field of a record or subquery can come from any of the tables.
func (r routine) isChangedColumn(body code, i int) bool {
	for table, columns := range r.Tables {
		switch {
		case !body.is(i, columns...) || body.is(i+1, "."):
		case !body.is(i-1, "."):
			if body.statementAt(i).reads(table) {
				return true
			}
		case body.is(i-2, "new", "old") && body.firingTables(i) != nil:
			if body.firingTables(i).MatchString(table) {
				return true
			}
		case slices.Contains([]string{"", table}, r.resolve(body, i-2)):
			return true
		}
	}
	return false
}

// resolve returns the relation for which the qualifier at position i stands, or "" if that is unknown.
func (r routine) resolve(body code, i int) string {
	if i < 0 || !body[i].Name() {
		return ""
	}

	qualifier, statement := body[i].Value, body.statementAt(i)
	for k, token := range statement {
		_, isTable := r.Tables[token.Value]
		if isTable && (statement.is(k+1, qualifier) || statement.is(k+1, "as") && statement.is(k+2, qualifier)) {
			return token.Value
		}
	}
	if _, isTable := r.Tables[qualifier]; isTable {
		return qualifier
	}
	return ""
}

// terms returns the tokens that decide an expression's type. It omits what is cast, the arguments of most functions,
// conditions, and all of a subquery but its result.
func (r routine) terms(expression code) (terms code) {
	for i := 0; i < len(expression) && !expression.is(i, "from"); i++ {
		switch {
		case expression.is(i, "when"):
			i = expression.seek(i, 1, "then")
		case expression.is(i, "(", "["):
			end := expression.seek(i, 1)
			isCall := slices.ContainsFunc(r.Callees, func(s signature) bool { return expression.is(i-1, s.Name) })
			if expression.is(i-1, "cast") {
				terms = append(terms, expression[end-1])
			} else if !expression.is(end+1, "::") && (!isCall || expression.is(i-1, typePreserving...)) {
				terms = append(terms, r.terms(expression[i+1:end])...)
			}
			i = end
		case !expression.is(i+1, "::", "."):
			terms = append(terms, expression[i])
		}
	}
	return terms
}

// carriesKey reports whether an expression's type follows that of a changed column.
func (r routine) carriesKey(expression code) bool {
	return slices.ContainsFunc(r.terms(expression), func(t lexer.Token) bool { return r.keys[t] })
}

// hasType reports whether a term of an expression is a constant, column, function or variable of one of the types.
func (r routine) hasType(body, expression code, types ...string) bool {
	return slices.ContainsFunc(r.terms(expression), func(t lexer.Token) bool {
		declared := len(body.until(t.Value)) + 1
		if body.is(declared, "constant") {
			declared++
		}
		return t.Name() && (slices.Contains(types, strings.TrimPrefix(t.Value, "current_")) ||
			slices.Contains(types, r.Types[t.Value]) || body.is(declared, types...))
	})
}

// lacksOperator reports whether position i applies a built-in operator to the key that exists only for integer.
func (r routine) lacksOperator(body code, i int) bool {
	if body.is(i, "::") {
		return i > 0 && r.keys[body[i-1]] && body.is(i+1, "bool", "boolean")
	}
	if !body.is(i, "+", "-", "->", "->>", "<<", ">>", "@>", "<@", "&&", "=") {
		return false
	}

	left, right := body[body.seek(i, -1, operandEnds...)+1:i], body[i+1:body.seek(i, 1, operandEnds...)]
	key, other := right, left
	if !r.carriesKey(right) {
		key, other = left, right
	}
	switch {
	case !r.carriesKey(key):
		return false
	case body.is(i, "+", "-"):
		return r.hasType(body, other, "date", "jsonb") && !r.hasType(body, key, "interval") && !other.has("->>")
	case body.is(i, "@>", "<@", "&&", "="):
		return r.hasType(body, other, "int4range") || key.has("array") && r.hasType(body, other, "integer[]")
	}
	return r.carriesKey(right)
}
