package migrations

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// liquibaseToken matches the tokens that Liquibase distinguishes. It knows neither dollar quotes nor nested comments,
// so it can split the body of a function, which the server then rejects.
const liquibaseToken = `(?s)--[^\n]*|/\*.*?\*/|'(?:[^'\\]|\\.|'')*'|"[^"]*"|\s+|[\pL\w]+|.`

// delimiterSyntax matches the quotes, the white space and the escapes of an endDelimiter, which may be a pattern such as
// \nGO. Its group is an escaped character.
var delimiterSyntax = regexp.MustCompile(`"|\\[nrs][*+?]?|\\(.)`)

// split returns the queries that Liquibase sends for a changeset.
func (c *changeset) split() (queries []string) {
	delimiter := cmp.Or(delimiterSyntax.ReplaceAllString(c.attributes["enddelimiter"], "$1"), ";")
	pattern := liquibaseToken
	if !isWord.MatchString(delimiter) && delimiter != "/" {
		pattern = regexp.QuoteMeta(delimiter) + "|" + pattern
	}
	tokens := regexp.MustCompile(pattern).FindAllString(c.sql, -1)
	if c.isEnabled("stripcomments", true) {
		tokens = slices.DeleteFunc(tokens, func(t string) bool { return strings.HasPrefix(t, "--") || strings.HasPrefix(t, "/*") })
	}

	start, depth := 0, 0
	for i, token := range tokens {
		isTransaction := i+2 < len(tokens) && strings.EqualFold(tokens[i+2], "transaction")
		beginsLine := i == 0 || strings.HasSuffix(tokens[i-1], "\n")
		isDelimiter := strings.EqualFold(token, delimiter) && (delimiter != "/" || beginsLine)
		if c.attributes["enddelimiter"] == "" && beginsLine && (token == "/" || strings.EqualFold(token, "go")) {
			isDelimiter = true
		}

		switch {
		case strings.EqualFold(token, "begin") && !isTransaction:
			depth++
		case strings.EqualFold(token, "end") && !isTransaction && depth > 0:
			depth--
		case isDelimiter && depth == 0 && c.isEnabled("splitstatements", true):
			queries = append(queries, strings.Join(tokens[start:i], ""))
			start = i + 1
		}
	}
	return append(queries, strings.Join(tokens[start:], ""))
}

var isWord = regexp.MustCompile(`^\w+$`)
