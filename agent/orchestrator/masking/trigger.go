package masking

import (
	"slices"
	"strings"
	"unicode"

	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
)

// triggerWords lists words that are common in trigger arguments, in addition to object names and time units.
var triggerWords = []string{"true", "false", "on", "off", "null", "insert", "update", "delete", "truncate", "seq"}

// triggerArgument masks a trigger argument if the trigger's table has masked columns, because the argument may be one
// of their values. Object names are kept. So are all arguments of built-in trigger functions, which accept only names.
func (r *rewriter) triggerArgument(t lexer.Token) string {
	original := r.sql[t.From:t.To]
	masked := false
	for _, c := range r.masker.tables[r.relation] {
		masked = masked || c.unlessKept() != nil
	}
	at := slices.IndexFunc(r.tokens[r.begin:], func(t lexer.Token) bool { return t.Is("execute") }) + r.begin
	if !masked || !r.at(at+3).Is(".") || r.masker.onlySchemaWords(t.Value) {
		return r.permuter.emails(original)
	}
	return quote.Standard(string(r.permuter.text(nil, []byte(t.Value))))
}

// Setting masks the value of a custom setting, which may be a name or a secret. Settings without a dot in their name
// and plpgsql.* settings belong to PostgreSQL and are kept.
func (m *Masker) Setting(name, value string) string {
	if !strings.Contains(name, ".") || strings.HasPrefix(strings.ToLower(name), "plpgsql.") || m.onlySchemaWords(value) {
		return value
	}
	return m.Mask("", "", value)
}

// onlySchemaWords reports whether a text consists only of object names, common words and small numbers.
func (m *Masker) onlySchemaWords(text string) bool {
	if count([]byte(text)).digits > 4 {
		return false
	}
	return !slices.ContainsFunc(wordsOf(text), func(w string) bool {
		return !m.words[w] && !slices.Contains(triggerWords, w) && units[strings.TrimSuffix(w, "s")] == 0
	})
}

func wordsOf(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) })
}
