package masking

import (
	"maps"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
)

// PolicyTable returns the name of the table in a CREATE POLICY statement.
func PolicyTable(policy string) string {
	tokens := parse(policy)
	on := slices.IndexFunc(tokens, is("on"))
	if on < 0 || on+3 >= len(tokens) {
		return ""
	}
	return tokens[on+3].Value
}

// PreservesPolicy reports whether a row security policy, given as CREATE POLICY, still hides the same rows after masking. code
// maps the names of functions, views and generated columns to their SQL.
//
// A policy qualifies if it reads no masked column, directly or through code. It also qualifies if it only compares
// masked columns of its table with constants, which are masked in the same way. Any other condition, such as owner <>
// current_user, can become true for a masked value.
func (m *Masker) PreservesPolicy(policy string, code map[string]string) bool {
	tokens := parse(policy)
	on := slices.IndexFunc(tokens, is("on"))
	using := slices.IndexFunc(tokens, is("using")) + 1
	if m.off || on < 0 || using == 0 { // without USING, a policy hides no rows
		return true
	}
	tokens, relation := tokens[using:], tokens[on+1].Value+"."+tokens[on+3].Value
	tokens = tokens[:matching(tokens)+1]
	if !m.reads(policy[tokens[0].From:tokens[len(tokens)-1].To], code) {
		return true
	}
	return condition{masked: m.maskedColumns(relation), constants: true}.preserved(tokens) &&
		!slices.ContainsFunc(tokens, func(t lexer.Token) bool {
			return t.Is("select") || t.Is("*") || t.Name() && code[t.Value] != "" || address.MatchString(t.Value)
		})
}

// reads reports whether text may read a masked column or contains an email address, which is always masked.
func (m *Masker) reads(text string, code map[string]string) bool {
	r := rewriter{masker: m, definition: true}
	return searchCode(text, code, map[string]bool{}, func(t lexer.Token) bool {
		column, _ := r.lookUp(t.Value)
		return t.Name() && column != nil || address.MatchString(t.Value)
	})
}

// ReadsSetting reports whether a policy refers to a setting, directly or through the code that it calls.
func ReadsSetting(policy string, code map[string]string, setting string) bool {
	return searchCode(policy, code, map[string]bool{}, func(t lexer.Token) bool {
		return t.Kind == lexer.Literal && strings.EqualFold(t.Value, setting)
	})
}

// searchCode searches for a token in text, in the code that text calls, and in its string literals, which may contain
// code too.
func searchCode(text string, code map[string]string, seen map[string]bool, found func(lexer.Token) bool) bool {
	return slices.ContainsFunc(parse(text), func(t lexer.Token) bool {
		switch {
		case found(t):
			return true
		case t.Kind == lexer.Literal || t.Kind == lexer.QuotedName && strings.Contains(t.Value, " "):
			return searchCode(t.Value, code, seen, found)
		case !t.Name() || seen[t.Value]:
			return false
		}
		seen[t.Value] = true
		return searchCode(code[t.Value], code, seen, found)
	})
}

// clockWords are the functions, key words and special input values that yield the current time.
var clockWords = []string{"now", "current_date", "current_time", "current_timestamp", "localtime", "localtimestamp",
	"clock_timestamp", "statement_timestamp", "transaction_timestamp", "timeofday", "age", "today", "tomorrow", "yesterday"}

// ReadsClock reports whether SQL may depend on the current time, directly or through the code that it calls.
func ReadsClock(sql string, code map[string]string) bool {
	return searchCode(sql, code, map[string]bool{}, func(t lexer.Token) bool {
		return slices.Contains(clockWords, strings.ToLower(t.Value))
	})
}

// maskedColumns returns the masked columns of a relation by name.
func (m *Masker) maskedColumns(relation string) map[string]*Column {
	masked := maps.Clone(m.tables[relation])
	maps.DeleteFunc(masked, func(_ string, c *Column) bool { return c.unlessKept() == nil })
	return masked
}
