package masking

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
)

func (r *rewriter) constant(i int) string {
	t := r.tokens[i]
	original := r.sql[t.From:t.To]
	switch {
	case t.Value == "" || r.syntax(i):
		return original
	case t.Kind == lexer.Literal && (r.at(i-1).Is("do") || r.at(i-1).Is("as") && r.at(r.begin).Is("create")):
		return r.body(i) // a function body
	case r.executes:
		return r.triggerArgument(t)
	}

	column, known := r.column(i)
	if column != nil && column.method == Paths && r.top().compared && !column.covers(r.top().path) {
		column = nil
	}
	switch {
	case r.at(i-1).Is("is") && r.at(r.begin).Is("comment"), r.at(i - 1).Is("password"):
		return r.asText(t)
	case !known && r.definition:
		return r.permuter.emails(original)
	case known && column == nil:
		return original
	case t.Kind == lexer.Numeral:
		return r.number(t.Value, column)
	case strings.HasPrefix(strings.TrimPrefix(r.at(i-1).Value, "!"), "~") && !strings.HasPrefix(r.at(i-1).Value, "~~"):
		return quote.Standard(r.pattern(t.Value))
	case column != nil:
		return quote.Standard(string(column.literal(r.permuter, t.Value)))
	}
	return r.asText(t)
}

// number masks a numeric constant like the values of its column. Next to a non-numeric column the constant is usually a
// count, as in length(email) > 10. Without a column, only numbers of five or more digits are treated as personal data.
func (r *rewriter) number(v string, column *Column) string {
	digits, f := count([]byte(v)).digits, r.top()
	switch {
	case strings.ContainsAny(v, "xXoObB_"), digits < 5 && f.function != "" && f.given != "" && !f.takesValues():
		return v // such as the 2 of round(amount, 2)
	case column != nil && (column.method == Null || column.method == Constant) && column.formatPreserving().number():
		return string(column.formatPreserving().literal(r.permuter, v))
	case column != nil && column.method != Null && (column.number() || column.array || column.family == documents):
		return string(column.literal(r.permuter, v))
	case digits < 5 || column != nil && column.family != textual:
		return v
	}
	return string(r.permuter.numeral(nil, []byte(v)))
}

// pattern keeps a regular expression that uses only character classes. Any other pattern is masked and no longer
// matches.
func (r *rewriter) pattern(v string) string {
	if onlyClasses(v) {
		return v
	}
	return regexp.QuoteMeta(string(r.permuter.text(nil, []byte(v))))
}

func (c *Column) formatPreserving() *Column {
	out := *c
	if !c.keepsForm() {
		out.method, out.arguments = Default, nil
	}
	return &out
}

// harmless reports whether a check constraint reveals no masked values. A constraint qualifies if format-preserving
// masking would not change its result.
func (r *rewriter) harmless(i int) bool {
	n := matching(r.tokens[min(i+1, len(r.tokens)):])
	if !r.at(i+1).Is("(") || n < 0 {
		return false
	}
	expression := parse(r.sql[r.at(i+1).From:r.at(i+1+n).To])
	masked := map[string]*Column{}
	for _, t := range expression {
		if column, known := r.lookUp(t.Value); t.Name() && known && column != nil {
			masked[t.Value] = column.formatPreserving()
		}
	}
	return condition{masked: masked}.preserved(expression)
}

// literal masks a constant that is compared with a column, or with a part of it.
func (c *Column) literal(p *permuter, v string) []byte {
	if c.method == Constant && v == c.arguments[0] {
		return []byte(v)
	}
	if c.method == Null || c.method == Constant {
		return p.text(nil, []byte(v)) // matches no row
	}
	return c.part(p, []byte(v))
}

// covers reports whether a JSON member contains masked parts. An empty path means that the member is unknown, and
// counts as masked.
func (c *Column) covers(path []string) bool {
	at := strings.Join(path, ".") + "."
	return len(path) == 0 || slices.ContainsFunc(c.arguments, func(masked string) bool {
		return strings.HasPrefix(at, masked+".") || strings.HasPrefix(masked, at)
	})
}

// below reports whether the keys inside a JSON member are masked.
func (c *Column) below(path []string) bool {
	at := strings.Join(path, ".") + "."
	return c != nil && c.method == Paths && slices.ContainsFunc(c.arguments, func(masked string) bool {
		return strings.HasPrefix(at, masked+".")
	})
}

// column returns the masked column that a constant is compared with. known is false if the column cannot be determined.
func (r *rewriter) column(i int) (column *Column, known bool) {
	f := r.top()
	name := f.subject
	if f.row && f.argument < len(r.columns) {
		name = r.columns[f.argument]
	} else if !f.compared {
		name = r.columnAfter(i)
	}
	return r.lookUp(name)
}

// prefixes matches common prefixes of parameters and variables that are named after a column.
var prefixes = regexp.MustCompile(`^(p|v|l|i|a|in|new|arg|par|var)?_+`)

func (r *rewriter) lookUp(name string) (column *Column, known bool) {
	if columns, ok := r.masker.tables[r.relation]; ok {
		if column, known = columns[name]; known {
			return column.unlessKept(), true
		}
	}
	if column, known = r.masker.named(name); !known && r.definition {
		column, known = r.masker.named(prefixes.ReplaceAllString(name, ""))
	}
	return column, known
}

// columnAfter returns the column that follows a constant in a comparison, as in 'vip' = ANY (tags).
func (r *rewriter) columnAfter(i int) (name string) {
	before := r.at(i)
	if i++; r.at(i).Is("::") {
		i = r.afterCast(i) + 1
	}
	for r.at(i).Is(")") {
		i++
	}

	if r.definition && r.at(i).Is("as") && before.Kind == lexer.Literal { // a view's column
		return r.at(i + 1).Value
	}
	if !compares(r.at(i)) {
		return ""
	}

	for i++; ; i++ {
		switch t := r.at(i); {
		case t.Is("("), t.Is("."), t.Name() && r.at(i+1).Is("("): // a call, or ANY
		case t.Name() && r.at(i+1).Is("."): // a table qualifier
		case t.Name():
			return t.Value
		default:
			return ""
		}
	}
}

// named finds a column by its unqualified name. known is false if no table has such a column.
func (m *Masker) named(name string) (column *Column, known bool) {
	column, known = m.names[name]
	if c, ok := m.aliases.Load(name); ok && !known {
		return c.(*Column), true
	}
	return column, known
}

func (m *Masker) rename(column lexer.Token, name string) {
	if c, _ := m.named(column.Value); column.Name() && c != nil {
		m.aliases.Store(name, c)
	}
}

// syntaxArguments maps functions to the zero-based index of an argument that is syntax rather than data.
var syntaxArguments = map[string]int{"date_trunc": 0, "date_part": 0, "extract": 0, "to_char": 1, "to_date": 1, "to_timestamp": 1,
	"to_number": 1, "nextval": 0, "currval": 0, "setval": 0, "set_config": 0, "current_setting": 0, "encode": 1,
	"decode": 1, "digest": 1, "jsonb_build_object": 0, "json_build_object": 0, "convert_from": 1, "convert_to": 1,
	"regexp_replace": 3}

// textSearchFunctions lists the text search functions whose first argument can be a configuration name.
var textSearchFunctions = []string{"to_tsvector", "to_tsquery", "plainto_tsquery", "phraseto_tsquery", "websearch_to_tsquery"}

// syntax reports whether a constant is syntax rather than data: a unit, a format, an object name or a JSON key.
func (r *rewriter) syntax(i int) bool {
	t, f, before, after := r.tokens[i], r.top(), r.at(i-1), r.at(i+1)
	if place, ok := syntaxArguments[f.function]; ok && place == f.argument && !f.row {
		return true
	}
	switch {
	case slices.Contains(textSearchFunctions, f.function) && f.argument == 0 && after.Is(","),
		before.Is("interval"), before.Is("limit"), before.Is("offset"), before.Is("language"), before.Is("first"):
		return true
	case before.Is("->") || before.Is("->>") || before.Is("?") || before.Is("#>") || before.Is("#>>"):
		keys := strings.Split(strings.Trim(t.Value, "{}"), ",")
		if t.Kind == lexer.Numeral {
			return true
		}
		column, _ := r.column(i)
		data := slices.ContainsFunc(keys, func(key string) bool { return !isKey([]byte(key)) })
		for _, key := range keys {
			data = data || column.below(f.path)
			f.path = append(f.path, key)
		}
		return !data
	case after.Is("::"):
		to := r.at(i + 2)
		return to.Is("interval") || strings.HasPrefix(to.Value, "reg") && to.Kind == lexer.Word
	}
	// SET timezone = 'UTC', but not SET app.user = 'alice'
	return r.at(r.begin).Is("set") && !strings.Contains(r.sql[r.at(r.begin).From:t.From], ".")
}

// untrusted matches the languages that are disabled in instances.
var untrusted = regexp.MustCompile(`^(pl\w*u|plsh|plr)$`)

// body masks the quoted body of a function and removes its comments. In languages other than SQL and PL/pgSQL it masks
// only email addresses. In untrusted languages, which cannot run in an instance, it masks the whole body.
func (r *rewriter) body(i int) string {
	t := r.tokens[i]
	original := r.sql[t.From:t.To]
	for n := r.begin; n < i; n++ {
		switch language := r.at(n + 1).Value; {
		case !r.at(n).Is("language"), language == "sql", language == "plpgsql":
		case untrusted.MatchString(language):
			return r.asText(t)
		default:
			return r.permuter.emails(original)
		}
	}
	code := t.Value
	if r.definition {
		code = withoutComments(code)
	}
	masked := r.masker.rewrite(code, r.definition)
	if original[0] != '$' {
		return quote.Standard(masked)
	}
	tag := original[:strings.IndexByte(original[1:], '$')+2]
	return tag + masked + tag
}

var address = regexp.MustCompile(`[\w.+-]+@[\w-]+(\.[\w-]+)+`)

func (p *permuter) emails(text string) string {
	return address.ReplaceAllStringFunc(text, func(v string) string { return string(p.text(nil, []byte(v))) })
}

// triggerWords lists words that are common in trigger arguments, in addition to object names and time units.
var triggerWords = []string{"true", "false", "on", "off", "null", "insert", "update", "delete", "truncate", "seq"}

// triggerArgument masks a trigger argument if the trigger's table has masked columns, because the argument may be one
// of their values. Object names are kept. So are all arguments of built-in trigger functions, which accept only names.
func (r *rewriter) triggerArgument(t lexer.Token) string {
	original := r.sql[t.From:t.To]
	at := slices.IndexFunc(r.tokens[r.begin:], is("execute")) + r.begin
	if len(r.masker.maskedColumns(r.relation)) == 0 || !r.at(at+3).Is(".") || r.masker.onlySchemaWords(t.Value) {
		return r.permuter.emails(original)
	}
	return r.asText(t)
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

// asText masks a string constant without regard to any column.
func (r *rewriter) asText(t lexer.Token) string {
	return quote.Standard(string(r.permuter.text(nil, []byte(t.Value))))
}
