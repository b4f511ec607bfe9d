package masking

import (
	"cmp"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
)

// Statement masks the constants of a statement and removes its comments, so that query texts and recorded workloads
// reveal no more than the rows. A constant that is compared with a column is masked like that column, so the statement
// still finds its rows. Numbers below 10,000 are kept if no column is known.
func (m *Masker) Statement(sql string) string { return m.rewrite(sql, false) }

// Definition masks one entry of a schema dump. It masks:
//   - comments;
//   - defaults of masked columns, of their domains, and of parameters and variables named after them;
//   - constants that views, functions, indexes and policies compare with or store in masked columns;
//   - arguments of triggers on tables with masked columns.
//
// Other constants are part of the schema's logic, so only email addresses in them are masked.
func (m *Masker) Definition(sql string) string { return m.rewrite(sql, true) }

func (m *Masker) rewrite(sql string, definition bool) string {
	if m.off {
		return sql
	}
	p := m.worker()
	defer m.workers.Put(p)
	if !definition {
		sql = withoutComments(sql)
	}
	tokens := slices.DeleteFunc(lexer.Scan(sql), func(t lexer.Token) bool { return t.Kind == lexer.Comment })
	r := rewriter{masker: m, permuter: p, sql: sql, tokens: tokens, definition: definition, frames: []frame{{}}}
	return r.run()
}

func withoutComments(sql string) string {
	var out strings.Builder
	end := 0
	for _, t := range lexer.Scan(sql) {
		if t.Kind == lexer.Comment {
			out.WriteString(sql[end:t.From] + " ")
			end = t.To
		}
	}
	return out.String() + sql[end:]
}

// rewriter scans statements and tracks which column each constant belongs to.
type rewriter struct {
	masker     *Masker
	permuter   *permuter
	sql        string
	tokens     []lexer.Token
	definition bool
	begin      int      // the statement's first token
	relation   string   // the statement's target
	columns    []string // column list of an INSERT
	rows       int      // nesting depth of VALUES; 0 if none
	executes   bool     // inside the arguments of a trigger function
	frames     []frame  // one for each open parenthesis
}

// frame is the rewriter's state inside one pair of parentheses.
type frame struct {
	subject  string   // the most recent column
	first    string   // column in the first argument, as in split_part(email, '@', 2)
	path     []string // JSON path within subject
	compared bool     // an operator has followed the subject
	tested   string   // column of CASE column WHEN
	opened   bool     // a CASE without its first WHEN
	given    string   // the column to which the whole parenthesized value belongs
	row      bool     // a VALUES row, or the select list of an INSERT
	table    bool     // the column list of CREATE TABLE or parameter list of CREATE FUNCTION
	function string
	argument int
}

func (r *rewriter) top() *frame { return &r.frames[len(r.frames)-1] }

// at returns token i, or an empty token if i is out of range.
func (r *rewriter) at(i int) lexer.Token {
	if i < r.begin || i >= len(r.tokens) {
		return lexer.Token{Kind: lexer.Mark}
	}
	return r.tokens[i]
}

func (r *rewriter) run() string {
	var out strings.Builder
	end := 0 // of the text that has been written
	for i := 0; i < len(r.tokens); i++ {
		switch t := r.tokens[i]; {
		case t.Kind == lexer.Literal || t.Kind == lexer.Numeral:
			out.WriteString(r.sql[end:t.From] + r.constant(i))
			end = t.To
		case t.Is("::"):
			i = r.afterCast(i)
		case r.definition && t.Is("check") && r.harmless(i):
			i += 1 + matching(r.tokens[i+1:])
		default:
			r.follow(i)
		}
	}
	return out.String() + r.sql[end:]
}

func (r *rewriter) afterCast(i int) int {
	n := min(i+1, len(r.tokens)-1)
	for r.at(n + 1).Is(".") {
		n += 2
	}
	for slices.Contains(castWords, r.at(n+1).Value) {
		n++
	}
	return min(n, len(r.tokens)-1)
}

var comparisonWords = []string{"in", "like", "ilike", "similar", "to", "between", "symmetric", "any", "all", "some", "array",
	"not", "default", "row"}

var clauseWords = []string{"select", "from", "where", "and", "or", "set", "on", "then", "else", "end", "group", "order",
	"having", "limit", "offset", "returning", "values", "using", "with", "as", "check", "is"}

// compares reports whether a token is a comparison operator or keyword. Arithmetic operators are not: the 12 in salary
// * 12 is not a salary.
func compares(t lexer.Token) bool {
	return t.Kind == lexer.Operator && !slices.Contains([]string{"+", "-", "*", "/", "%", "^", "||"}, t.Value) ||
		t.Kind == lexer.Word && slices.Contains(comparisonWords, t.Value)
}

func (r *rewriter) follow(i int) {
	t, f := r.tokens[i], r.top()
	switch {
	case t.Is(";"):
		r.begin, r.relation, r.columns, r.rows, r.frames = i+1, "", nil, 0, []frame{{}}
		r.executes = false
	case t.Is("(") || t.Is("["):
		r.open(i)
	case t.Is(")") || t.Is("]"):
		if len(r.frames) > 1 {
			inner := *f
			r.frames = r.frames[:len(r.frames)-1]
			if f = r.top(); !f.compared && !inner.row && !f.table {
				f.subject, f.path = cmp.Or(inner.first, inner.subject), inner.path // as in lower(email) = ...
			}
		}
	case t.Is(","):
		f.first = cmp.Or(f.first, f.subject)
		f.argument++
		if f.given != "" || !f.takesValues() {
			f.subject = f.given
		}
		f.compared = f.subject != ""
	case t.Is("case"):
		f.subject, f.compared, f.opened = "", false, true
	case t.Is("when"):
		if f.opened {
			f.tested, f.opened = f.subject, false
		}
		f.subject, f.compared = f.tested, f.tested != ""
	case compares(t), r.distinct(i):
		f.subject = cmp.Or(r.declared(i), f.subject)
		f.compared = f.subject != ""
	case t.Kind == lexer.Operator, t.Kind == lexer.Mark, t.Is("and") && r.at(i-2).Is("between"),
		t.Is("set") && r.at(i+1).Is("default"):
	case t.Kind == lexer.Word && slices.Contains(clauseWords, t.Value):
		f.subject, f.compared = "", false
		r.clause(i)
	default:
		r.name(i)
	}
}

// clause records the target columns of the values that follow a keyword.
func (r *rewriter) clause(i int) {
	t, f := r.tokens[i], r.top()
	switch {
	case t.Is("values"):
		r.rows, r.columns = len(r.frames), r.inserted(i)
	case t.Is("select"):
		f.given = ""
		if columns := r.inserted(i); len(columns) > 0 {
			r.columns, f.row, f.argument = columns, true, 0
		}
	case t.Is("from"):
		f.row = false
	case t.Is("as") && r.creates("domain"):
		f.subject = "value"
	}
}

// declared returns the variable name in a declaration such as email text := '...'.
func (r *rewriter) declared(i int) string {
	first := r.begin
	if r.at(first).Is("declare") {
		first++
	}
	assigns := r.tokens[i].Is(":=") || r.tokens[i].Is("default") && !r.at(first).Is("create") && !r.at(first).Is("alter")
	if r.definition && assigns && len(r.frames) == 1 && r.at(first).Name() && r.at(first+1).Name() {
		return r.at(first).Value
	}
	return ""
}

// valueFunctions lists functions that compare or combine their first argument with the others.
var valueFunctions = []string{"nullif", "coalesce", "greatest", "least", "starts_with", "strpos", "replace", "array_append",
	"array_cat", "array_position", "array_positions", "array_prepend", "array_remove", "array_replace"}

// takesValues reports whether the current argument of a call belongs to the same column as the earlier ones.
func (f *frame) takesValues() bool {
	return slices.Contains(valueFunctions, f.function) || strings.HasPrefix(f.function, "regexp_") && f.argument == 1
}

// distinct reports whether token i is part of IS [NOT] DISTINCT FROM.
func (r *rewriter) distinct(i int) bool {
	switch t := r.tokens[i]; {
	case t.Is("is"):
		return r.at(i+1).Is("distinct") || r.at(i+2).Is("distinct")
	case t.Is("distinct"):
		return r.at(i-1).Is("is") || r.at(i-1).Is("not")
	}
	return r.tokens[i].Is("from") && r.at(i-1).Is("distinct") && r.distinct(i-1)
}

func (r *rewriter) open(i int) {
	f, before := *r.top(), r.at(i-1)
	inner := frame{}
	switch {
	case r.rows == len(r.frames) && (before.Is("values") || before.Is(",")):
		inner.row = true
	case f.compared:
		inner.given = f.subject
	case f.row && f.argument < len(r.columns):
		inner.given = r.columns[f.argument]
	}
	inner.subject, inner.compared = inner.given, inner.given != ""
	if before.Name() && !inner.row && !slices.Contains(comparisonWords, before.Value) {
		inner.function = before.Value
	}
	inner.table = len(r.frames) == 1 && r.columns == nil && (r.relation != "" && r.creates("table") ||
		r.creates("function") || r.creates("procedure"))
	r.frames = append(r.frames, inner)
}

func (r *rewriter) creates(kind string) bool {
	head := r.tokens[min(r.begin, len(r.tokens)):min(r.begin+4, len(r.tokens))]
	return r.at(r.begin).Is("create") && slices.ContainsFunc(head, is(kind))
}

// inserted returns the column list of an INSERT that precedes VALUES or SELECT.
func (r *rewriter) inserted(i int) []string {
	out := []string{}
	if !r.at(i - 1).Is(")") {
		return out
	}
	for i -= 2; i > r.begin && !r.tokens[i].Is("("); i-- {
		if r.tokens[i].Name() {
			out = append(out, r.tokens[i].Value)
		}
	}
	if !r.at(i-2).Is("into") && !r.at(i-4).Is("into") {
		return out[:0]
	}
	slices.Reverse(out)
	return out
}

// name records an identifier as the current column or the statement's table.
func (r *rewriter) name(i int) {
	t, f, before := r.tokens[i], r.top(), r.at(i-1)
	switch {
	case f.table && !slices.Contains([]string{"(", ",", "in", "out", "inout", "variadic"}, before.Value):
		return // the type and the options of a column
	case r.at(i+1).Is("(") && f.compared: // a function applied to the constant
		return
	case t.Is("execute") && r.creates("trigger"):
		r.executes = true
	case before.Is("domain"):
		r.relation, f.table = domainPrefix+t.Value+"."+r.at(i+2).Value, true
		return
	case before.Is("table"), before.Is("only"), before.Is("into"), before.Is("update") && !t.Is("of"), before.Is("exists"),
		before.Is("on") && r.at(r.begin).Is("create") && r.relation == "":
		r.relation = "public." + t.Value
		if r.at(i + 1).Is(".") {
			r.relation = t.Value + "." + r.at(i+2).Value
		}
	}

	if before.Is("as") && r.definition {
		r.masker.rename(r.at(i-2), t.Value)
	}
	f.subject, f.path, f.compared = t.Value, nil, false
}
