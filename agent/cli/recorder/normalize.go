package recorder

import (
	"slices"
	"strconv"
	"strings"
	"sync"

	"foreshadow/sql/lexer"
)

// A normalizer turns a query into a template, in one pass over its tokens.
type normalizer struct {
	source        string
	tokens        tokenList
	oids          []uint32
	hasParameters bool
	lastSecret    func() int // see findLastSecret

	inConflictTarget bool // of ON CONFLICT, whose constants repeat those of an index

	out      []byte
	template *template      // allocated separately, because it outlives the tokens
	scopes   []scope        // one for the statement, and one for each open bracket
	slotOf   map[string]int // by parameter, or by a constant with the tokens before it
}

// A scope is the statement, or the inside of a pair of brackets.
type scope struct {
	opener      string // the word or operator before the bracket, such as a function's name
	clause      string // the latest of clauseKeywords
	clauseStart int    // the position of that keyword
	argument    int    // the number of commas so far
	kind        scopeKind
	resume      int // if not 0, the position at which to continue after a shortened list's first element

	listedColumn string // the column before IN, if the brackets hold only values; see columnBefore

	// These are inherited by inner scopes.
	isInserted, inUnknownFunction, inSortOrGroup bool
}

// sortsOrGroups reports whether the scope is part of ORDER BY or GROUP BY.
func (s *scope) sortsOrGroups() bool {
	return s.inSortOrGroup || s.clause == "group" || s.clause == "order"
}

type scopeKind int

const (
	expressions scopeKind = iota
	modifiers             // of a type, or a subscript or JSON path
	typedData             // values that get their types from columns
	untypedData           // values that have no such columns
	storedData            // a row of an INSERT
)

var clauseKeywords = wordSet(`select from where group order having window limit offset fetch set values returning when
	conflict`)

var typesWithModifiers = wordSet(`varchar char character varying bpchar numeric decimal dec float bit varbit time timetz
	timestamp timestamptz interval second current_time current_timestamp localtime localtimestamp`)

// normalize takes a query's tokens, their text, and the declared types of its parameters.
func normalize(source string, tokens tokenList, oids []uint32) *template {
	n := normalizer{source: source, tokens: tokens, oids: oids, hasParameters: slices.ContainsFunc(tokens, isParameter),
		out: make([]byte, 0, len(source)), template: &template{}, scopes: []scope{{}}, slotOf: map[string]int{},
		lastSecret: sync.OnceValue(tokens.findLastSecret)}
	for i := 0; i < len(tokens); {
		i = n.step(i)
	}

	n.template.text = string(n.out)
	return n.template
}

func (n *normalizer) scope() *scope { return &n.scopes[len(n.scopes)-1] }

// step writes the token or the value at a position, and returns the next position.
func (n *normalizer) step(i int) int {
	token, current := n.tokens[i], n.scope()
	if n.inConflictTarget {
		n.inConflictTarget = !token.Is("do") && !namesSecret(token)
	}

	if v, ok := n.valueAt(i); ok {
		if !n.isFixed(v) {
			n.writeValue(v)
			return v.end
		}
		for ; i < v.end; i++ {
			n.writeToken(i)
		}
		return v.end
	}

	switch {
	case token.Is(",") && current.resume > 0:
		return current.resume
	case token.Is(",") && current.clause == "values" && n.tokens.at(i+1).Is("("):
		return n.tokens.closing(i+1) + 1 // only the first row is kept
	case token.Is(","):
		current.argument++
	case isAny(token, "(", "["):
		n.scopes = append(n.scopes, n.scopeAt(i))
	case isAny(token, ")", "]") && len(n.scopes) > 1:
		n.scopes = n.scopes[:len(n.scopes)-1]
	case n.beginsClause(i):
		current.clause = token.Value
		current.clauseStart = i
		current.kind = expressions
		if token.Is("conflict") && n.tokens.at(i-1).Is("on") && n.tokens.at(i+1).Is("(") {
			n.inConflictTarget = true
		}
	}

	n.writeToken(i)
	return i + 1
}

func (n *normalizer) beginsClause(i int) bool {
	token, previous := n.tokens[i], n.tokens.at(i-1)
	switch {
	case token.Kind != lexer.Word || isAny(previous, ".", "as"):
		return false
	case token.Is("values"): // also a valid column name
		return n.tokens.at(i + 1).Is("(")
	case token.Is("when"): // begins a clause of MERGE
		return n.tokens.at(i+1).Is("matched") || n.tokens.at(i+2).Is("matched")
	case isAny(token, "group", "order"):
		return n.tokens.at(i + 1).Is("by")
	case token.Is("from"):
		return !previous.Is("distinct")
	}
	return clauseKeywords[token.Value]
}

// scopeAt describes the brackets that open at a position.
func (n *normalizer) scopeAt(i int) scope {
	outer, previous := n.scope(), n.tokens.at(i-1)
	inner := scope{opener: previous.Value}

	switch {
	case previous.Is("array") && isAny(n.tokens.at(i-2), "#>", "#>>", "#-"):
		inner.kind = modifiers
	case previous.Is("in"), previous.Is("array") && n.tokens[i].Is("["):
		inner.kind = typedData
		if previous.Is("array") {
			inner.kind = untypedData
		}
		if n.isListOfValues(i) {
			inner.resume = n.tokens.closing(i)
		}
		if inner.resume > 0 && previous.Is("in") {
			inner.listedColumn = n.columnBefore(i - 1)
		}
	case previous.Is("values"):
		inner.kind = untypedData
		if before := n.tokens.at(i - 2); before.Is(")") || before.Name() && !isAny(before, "union", "all") {
			inner.kind = storedData
		}
	case n.tokens[i].Is("[") && !isAny(previous, "[", ","):
		inner.kind = modifiers
	case previous.Name() && (typesWithModifiers[previous.Value] || isAny(n.tokens.at(i-2), "::", "as")):
		inner.kind = modifiers
	case previous.Is("on") && n.tokens.at(i-2).Is("distinct"), isAny(previous, "rollup", "cube", "sets"):
		inner.clause = "group"
	case isAny(previous, "(", "[", ",", "by"):
		inner.kind = outer.kind
		if outer.clause == "group" {
			inner.clause = outer.clause
		}
	case comparisons[previous.Value] && !previous.Is("and"):
		inner.kind = typedData
	}

	inner.isInserted = outer.isInserted || inner.kind == storedData
	inner.inUnknownFunction = outer.inUnknownFunction || isUnknownFunction(previous)
	inner.inSortOrGroup = outer.sortsOrGroups()
	return inner
}

// isListOfValues reports whether the brackets at a position hold only values, possibly with casts or in rows. It stops
// at a further list, so that nested lists are not read repeatedly.
func (n *normalizer) isListOfValues(i int) bool {
	inCast, depth := false, 0
	for _, token := range n.tokens[i:] {
		switch {
		case isAny(token, "(", "["):
			depth++
		case isAny(token, ")", "]"):
			depth--
		case isAny(token, "::", ","):
			inCast = token.Is("::")
		case isAny(token, "in", "array"), token.Name() && !inCast && !isAny(token, "null", "true", "false"):
			return false
		}
		if depth == 0 {
			break
		}
	}
	return true
}

func (n *normalizer) hasSpaceBefore(i int) bool {
	return i > 0 && n.tokens[i-1].To < n.tokens[i].From
}

func (n *normalizer) text(start, end int) string {
	return n.source[n.tokens[start].From:n.tokens[end-1].To]
}

// joinTokens returns the text of several tokens, with one space in place of white space and comments.
func (n *normalizer) joinTokens(start, end int) string {
	var out strings.Builder
	for i := start; i < end; i++ {
		if i > start && n.hasSpaceBefore(i) {
			out.WriteByte(' ')
		}
		out.WriteString(n.text(i, i+1))
	}
	return out.String()
}

func (n *normalizer) writeToken(i int) {
	needsSpace := n.hasSpaceBefore(i)
	if followsValue := len(n.out) > 0 && n.out[len(n.out)-1] == marker[0]; followsValue {
		needsSpace = n.tokens[i].Name() || needsSpace && !isAny(n.tokens[i], "::", ",", ")", "]")
	}

	if needsSpace {
		n.out = append(n.out, ' ')
	}
	n.out = append(n.out, n.text(i, i+1)...)
}

// writeValue writes a marker. Its spacing does not follow the source, because drivers put a space before some values.
func (n *normalizer) writeValue(v value) {
	previous := n.tokens.at(v.start - 1)
	isTight := isAny(previous, "(", "[") || previous.Kind == lexer.Operator && !n.hasSpaceBefore(v.start-1)
	if !isTight {
		n.out = append(n.out, ' ')
	}
	n.out = append(n.out, marker...)
	if v.cast != "" {
		n.out = append(n.out, "::"+v.cast...)
	}

	// An expression in GROUP BY or ORDER BY must have the same parameters as in the select list.
	last := n.tokens[v.end-1]
	identity := n.text(max(0, v.start-2), v.end)
	if isParameter(last) {
		identity = last.Value
	}
	index, isKnown := n.slotOf[identity]
	if !isKnown || !isParameter(last) && !n.scope().sortsOrGroups() {
		index = len(n.template.slots)
		n.template.slots = append(n.template.slots, n.slotFor(v))
	}
	if !isKnown {
		n.slotOf[identity] = index
	}
	n.template.uses = append(n.template.uses, index)
}

func (n *normalizer) slotFor(v value) slot {
	last := n.tokens[v.end-1]
	if !isParameter(last) {
		return slot{constant: n.keptText(v), typeName: n.typeOf(v)}
	}

	if number, _ := strconv.Atoi(last.Value[1:]); number >= 1 && number <= len(n.oids) {
		return slot{typeName: typeName(n.oids[number-1])}
	}
	return slot{typeName: typeName(v.oid)}
}
