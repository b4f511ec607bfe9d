package recorder

import (
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
)

// A statement with parameters keeps a constant only if both its form and its place are known to be safe. The forms are
// those that decide a plan: states, patterns, thresholds and times. Names such as password only exclude further ones.

// maxSafeBytes limits strings and JSON keys.
const maxSafeBytes = 64

var (
	// wordsForm matches states, patterns and small documents. It has no digits, except in a character class.
	wordsForm = regexp.MustCompile(`^(\pL|0-9|%@|[-_ .,:/\\%^$*+?|(){}\[\]"])*$`)
	timeForm  = regexp.MustCompile(`^(\d{4}-\d\d-\d\d|\d\d:\d\d)([ T:][\d:.+Z-]+)?$|` +
		`^(-?[\d.]+ ?(year|mon|month|week|day|hour|min|minute|sec|second)s? ?)+$`)
	separatorForm = regexp.MustCompile(`^[^\pL\d]?$`)
	jsonKeyForm   = regexp.MustCompile(`^([\pL_$@][\pL\d_]*([-.:/\s][\pL_][\pL\d_]*)*|\d{0,4})$`)

	// The values of these columns may also have digits.
	stateColumn = regexp.MustCompile(`(?i)(status|state|type|kind|category|priority|stage|tier)$`)
	stateForm   = regexp.MustCompile(`^[\w .:/-]{1,32}$`)
)

// secretStems occur anywhere in the names of secrets, and secretWords between underscores.
var (
	secretStems = strings.Fields(`pass pwd secret token credential key crypt hmac digest md5 dblink set_config`)
	secretWords = wordSet(`auth hash otp pin pw salt`)
)

// searchOperators compare a column with a state, a pattern or a threshold, or assign one.
var searchOperators = wordSet(`= <> != < > <= >= between like ilike ~ ~* @> <@ &&`)

// safeOpeners lists keywords and built-in functions that can precede brackets. Any other function may take a password.
var safeOpeners = wordSet(`any array as cast except exists filter group intersect join lateral materialized over row set
	some union using values array_agg array_append array_position array_remove array_to_string avg bool_and bool_or btrim
	coalesce date_bin generate_series greatest json_agg jsonb_agg jsonb_path_exists least lower lpad ltrim max min nullif
	phraseto_tsquery plainto_tsquery position regexp_match regexp_replace replace round rpad rtrim split_part starts_with
	string_to_array strpos substring sum to_tsquery to_tsvector translate trim ts_rank unaccent upper websearch_to_tsquery`)

// searchClauses choose rows, so their constants are neither stored nor related to the names in earlier clauses.
var searchClauses = wordSet(`where group having order limit offset fetch`)

// areSafe reports whether a value, or the list that it begins, may be written.
func (n *normalizer) areSafe(v value, tokens tokenList) bool {
	current := n.scope()
	isInterval := n.tokens[v.start].Is("interval") || n.tokens.at(v.end).Is("::") && n.tokens.at(v.end+1).Is("interval")
	column := current.listedColumn
	if searchOperators[n.tokens.at(v.start-1).Value] {
		column = n.columnBefore(v.start - 1)
	}
	isCompared, isState := column != "", stateColumn.MatchString(column)

	isUnsafe := func(token lexer.Token) bool {
		switch {
		case !isConstant(token):
			return isParameter(token)
		case token.Kind == lexer.Numeral:
			return len(token.Value) > 2 && !isCompared && !n.inConflictTarget && n.mayReachSecret()
		case current.isInserted, mayContainComment(token):
			return true
		case isInterval && current.resume == 0, n.inConflictTarget, separatorForm.MatchString(token.Value):
			return false
		case isState && stateForm.MatchString(token.Value):
			return false
		}
		hasSafePlace := isCompared || !current.inUnknownFunction && !n.mayReachSecret()
		return !hasSafePlace || !hasSafeForm(token)
	}
	return !slices.ContainsFunc(tokens, isUnsafe)
}

func hasSafeForm(constant lexer.Token) bool {
	text := constant.Value
	if len(text) > maxSafeBytes || namesSecret(constant) {
		return false
	}
	return len(text) <= 3 || wordsForm.MatchString(text) || timeForm.MatchString(text)
}

// isJSONKey reports whether a text is a name, an array's index, or a path of these.
func isJSONKey(text string) bool {
	for key := range strings.SplitSeq(strings.Trim(text, "{}"), ",") {
		if len(key) > maxSafeBytes || !jsonKeyForm.MatchString(strings.Trim(key, ` "-`)) {
			return false
		}
	}
	return true
}

// columnBefore returns the column that is the left operand of the operator at a position, possibly with casts and JSON
// keys. It returns "" for any other operand, and for one that names a secret.
func (n *normalizer) columnBefore(operator int) string {
	i := operator - 1
	if n.tokens.at(i).Is("not") {
		i--
	}
	for !namesSecret(n.tokens.at(i)) && (n.tokens.at(i-1).Is("::") || jsonOperators[n.tokens.at(i-1).Value]) {
		i -= 2
	}
	column := n.tokens.at(i)
	if !column.Name() || namesSecret(column) {
		return ""
	}

	for n.tokens.at(i - 1).Is(".") {
		i -= 2
	}
	if before := n.tokens.at(i - 1); !isAny(before, "(", ",", "set") && !beforeValue[before.Value] {
		return ""
	}
	return column.Value
}

// mayReachSecret reports whether the current position may be inserted, or related to a name such as password. Without
// a parser, that must be assumed for the whole statement, except for its outermost search clauses.
func (n *normalizer) mayReachSecret() bool {
	statement := n.scopes[0]
	if searchClauses[statement.clause] {
		return n.lastSecret() > statement.clauseStart
	}
	return n.lastSecret() >= 0
}

// findLastSecret returns the position of the last INSERT or name of a secret, or -1. Qualifiers do not count.
func (l tokenList) findLastSecret() int {
	for i, token := range slices.Backward(l) {
		if token.Is("insert") || namesSecret(token) && !l.at(i+1).Is(".") {
			return i
		}
	}
	return -1
}

// namesSecret also examines strings, which can be JSON keys.
func namesSecret(token lexer.Token) bool {
	if !token.Name() && token.Kind != lexer.Literal {
		return false
	}

	name := strings.ToLower(token.Value)
	for word := range strings.SplitSeq(name, "_") {
		if secretWords[word] {
			return true
		}
	}
	return slices.ContainsFunc(secretStems, func(stem string) bool { return strings.Contains(name, stem) })
}

func isUnknownFunction(opener lexer.Token) bool {
	_, hasOption := optionArguments[opener.Value]
	isKnown := hasOption || safeOpeners[opener.Value] || beforeValue[opener.Value] || polymorphicFunctions[opener.Value]
	return opener.Name() && !isKnown
}

// mayContainComment reports whether a string may have a comment between its parts. See scan.
func mayContainComment(constant lexer.Token) bool {
	return strings.Contains(constant.Value, "--") || strings.Contains(constant.Value, "/*")
}
