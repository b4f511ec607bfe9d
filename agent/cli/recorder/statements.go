package recorder

import (
	"slices"

	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
)

// queryOf returns the part of a statement that is recorded, or nil. Other statements can contain passwords.
func queryOf(tokens tokenList) tokenList {
	switch first := tokens.at(0); {
	case isAny(first, "insert", "update", "delete", "merge"):
		return tokens
	case isAny(first, "select", "with", "values", "table", "(") && selectInto(tokens) == nil:
		return tokens
	case first.Is("declare"):
		keyword := slices.IndexFunc(tokens, func(t lexer.Token) bool { return t.Is("for") })
		return queryOf(tokens[max(keyword, 0)+1:])
	}
	return nil
}

// selectInto returns the tokens after the INTO of a SELECT that creates a table, or nil.
func selectInto(tokens tokenList) tokenList {
	for i, token := range tokens {
		if token.Is("into") && !isAny(tokens.at(i-1), "insert", "merge", "as", ".") {
			return tokens[i+1:]
		}
	}
	return nil
}

// isSelect reports whether a query only reads.
func isSelect(query tokenList) bool {
	for i, token := range query {
		locksRows := isAny(query.at(i-1), "for", "key")
		if isAny(token, "insert", "update", "delete", "merge") && !locksRows {
			return false
		}
	}
	return true
}

// preparedQuery returns the query and the parameter types of PREPARE name (types) AS query.
func preparedQuery(tokens tokenList) (query tokenList, oids []uint32) {
	if !tokens.at(2).Is("(") {
		return tokens.from(3), nil
	}

	end := tokens.closing(2)
	for i := 3; i < end; i = tokens.elementEnd(i) + 1 {
		oids = append(oids, typeOIDs[tokens[i:tokens.elementEnd(i)].words()])
	}
	return tokens.from(end + 2), oids
}

// temporaryTable returns the name of the temporary table or view that a statement creates, or "".
func temporaryTable(tokens tokenList) string {
	switch first := tokens.at(0); {
	case first.Is("create"):
		tokens = tokens[1:]
	case isAny(first, "select", "with"):
		tokens = selectInto(tokens)
	default:
		return ""
	}

	isTemporary := false
	for isAny(tokens.at(0), "or", "replace", "global", "local", "temp", "temporary", "recursive") {
		isTemporary = isTemporary || isAny(tokens[0], "temp", "temporary")
		tokens = tokens[1:]
	}
	if tokens.at(0).Is("sequence") {
		return ""
	}
	if isAny(tokens.at(0), "table", "view") {
		tokens = tokens[1:]
	}
	if tokens.at(0).Is("if") && tokens.at(1).Is("not") {
		tokens = tokens.from(3)
	}
	if tokens.at(0).Value == "pg_temp" && tokens.at(1).Is(".") {
		isTemporary = true
		tokens = tokens[2:]
	}

	if !isTemporary || !tokens.at(0).Name() {
		return ""
	}
	return quote.IdentIfNeeded(tokens[0].Value)
}
