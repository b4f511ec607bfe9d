package online

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"foreshadow/sql/lexer"
)

// code is a sequence of tokens without comments.
type code []lexer.Token

// scanCode also scans the strings of a body that runs dynamic SQL.
func scanCode(source string) (body code) {
	dynamic := strings.Contains(strings.ToLower(source), "execute")
	for token := range lexer.Tokens(source) {
		if token.Kind == lexer.Literal && dynamic && !body.is(len(body)-2, "tg_table_name") {
			for inner := range lexer.Tokens(token.Value) {
				inner.From += token.From // the position identifies a token
				body = append(body, inner)
			}
		} else if token.Kind != lexer.Comment {
			body = append(body, token)
		}
	}
	return body
}

// withBoundParameters replaces $1, $2 and so on in EXECUTE with the expressions of its USING clause.
func (c code) withBoundParameters() (bound code) {
	var values []code
	for i, token := range c {
		if c.is(i, "execute") {
			clause := c[i+len(c[i:].until("using")):]
			values = nil
			if len(clause) > 0 {
				values = slices.Concat(clause[1:].until(";"), lexer.Scan(")")).arguments()
			}
		}

		number, isParameter := strings.CutPrefix(token.Value, "$")
		if n, err := strconv.Atoi(number); isParameter && err == nil && n >= 1 && n <= len(values) {
			bound = append(bound, values[n-1]...)
		} else {
			bound = append(bound, token)
		}
	}
	return bound
}

// is reports whether position i exists and has one of the values.
func (c code) is(i int, values ...string) bool {
	return i >= 0 && i < len(c) && c[i].Kind != lexer.Literal && slices.Contains(values, c[i].Value)
}

// until returns the tokens before the first one that has one of the values.
func (c code) until(values ...string) code {
	for i := range c {
		if c.is(i, values...) {
			return c[:i]
		}
	}
	return c
}

func (c code) has(values ...string) bool { return len(c.until(values...)) < len(c) }

// namesTable reports whether one of the tables occurs other than as NEW, OLD or a qualifier.
func (c code) namesTable(tables []string) bool {
	for i := range c {
		if c.is(i, tables...) && !c.is(i, "new", "old") && !c.is(i-2, "new", "old") && !c.is(i+1, ".") {
			return true
		}
	}
	return false
}

// reads reports whether a statement has a table in its range, or computes the name of a table.
func (c code) reads(table string) bool {
	for i := range c {
		if c.is(i, table) && !c.is(i+1, ".") && c.is(c.nameStart(i)-1, "from", "join", "update", "into", "using", "only", ",", "(") {
			return true
		}
	}
	return c.has("execute") && c.has("format", "quote_ident", "tg_table_name", "tg_relid", "tg_argv")
}

// firingTables returns the pattern of the IF TG_TABLE_NAME = or LIKE whose branch has position i, or nil.
func (c code) firingTables(i int) *regexp.Regexp {
	for i >= 0 && !c.is(i, "if", "elsif", "else") {
		i--
	}
	if !c.is(i+1, "tg_table_name") || !c.is(i+2, "=", "like") || !c.is(i+4, "then") || c[i+3].Kind != lexer.Literal {
		return nil
	}
	wildcards := strings.NewReplacer("%", ".*", "_", ".", `\\`, "")
	pattern, _ := regexp.Compile("^" + wildcards.Replace(regexp.QuoteMeta(c[i+3].Value)) + "$") // nil if it is invalid
	return pattern
}

// statementAt returns the statement that contains position i.
func (c code) statementAt(i int) code { return c[i-len(c[:i].lastStatement()):].until(";") }

// seek moves from position i in a direction of 1 or -1, and skips what is in brackets. It returns the position of the
// first of the values, or of the bracket that encloses i.
func (c code) seek(i, direction int, values ...string) int {
	depth := 0
	for i += direction; i >= 0 && i < len(c); i += direction {
		if c.is(i, "(", "[") {
			depth += direction
		} else if c.is(i, ")", "]") {
			depth -= direction
		}
		if depth < 0 || depth == 0 && c.is(i, values...) {
			break
		}
	}
	return i
}

func (c code) lastStatement() code {
	for c.has(";") {
		c = c[len(c.until(";"))+1:]
	}
	return c
}

// nameStart returns where the qualified name that ends at position i begins.
func (c code) nameStart(i int) int {
	for c.is(i-1, ".") {
		i -= 2
	}
	return i
}

// fills reports whether a list of values is selected into the variable that is declared at a position.
func (c code) fills(declared int) bool {
	for i := range c {
		if declared >= 0 && c.is(i-1, "into", "strict") && c.is(i, c[declared].Value) &&
			!c[:i].lastStatement().has("*", "fetch") {
			return true
		}
	}
	return false
}

// arguments splits the tokens after a call's opening parenthesis.
func (c code) arguments() (list []code) {
	for start := 0; start < len(c); {
		end := c.seek(start-1, 1, ",")
		list, start = append(list, c[start:end]), end+1
		if !c.is(end, ",") {
			break
		}
	}
	return list
}
