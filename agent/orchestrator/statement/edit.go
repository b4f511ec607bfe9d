package statement

import (
	"cmp"
	"slices"
	"strings"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// editor changes one text, so that PREPARE accepts it and infers the right types.
type editor struct {
	text   string
	tokens []*pg.ScanToken // without comments
	ahead  time.Duration   // by which what reads the clock is moved
	edits  []edit
}

// edit replaces a part of the text. The text is edited, not printed from its tree, since that prints some trees wrongly.
type edit struct {
	from, to int
	text     string
}

func (x *editor) replace(from, to int, text string) { x.edits = append(x.edits, edit{from, to, text}) }

// edited applies the edits. At one place, they come in the order in which they were made.
func (x *editor) edited() string {
	slices.SortStableFunc(x.edits, func(a, b edit) int { return cmp.Or(a.from-b.from, a.to-b.to) })
	var out strings.Builder
	at := 0
	for _, e := range x.edits {
		if e.from < at {
			continue // within a part that was replaced
		}
		out.WriteString(x.text[at:e.from])
		out.WriteString(e.text)
		at = e.to
	}
	out.WriteString(x.text[at:])
	return out.String()
}

// token is the index of the first token at or after a place.
func (x *editor) token(at int) int {
	i, _ := slices.BinarySearchFunc(x.tokens, at, func(t *pg.ScanToken, at int) int { return int(t.Start) - at })
	return i
}

// word is the text of a token, empty beyond the end.
func (x *editor) word(i int) string {
	if i >= len(x.tokens) {
		return ""
	}
	return x.text[x.tokens[i].Start:x.tokens[i].End]
}

// find is the index of the next token of a kind from i on that stands in no parentheses, len(tokens) if there is none.
func (x *editor) find(i int, kind pg.Token) int {
	for depth := 0; i < len(x.tokens); i++ {
		switch t := x.tokens[i].Token; {
		case depth == 0 && t == kind:
			return i
		case t == pg.Token_ASCII_40 || t == pg.Token_ASCII_91:
			depth++
		case t == pg.Token_ASCII_41 || t == pg.Token_ASCII_93:
			depth--
		}
	}
	return i
}

// after is the text that follows the first token of a kind.
func (x *editor) after(kind pg.Token) string {
	if i := x.find(0, kind); i < len(x.tokens) {
		return x.text[x.tokens[i].End:]
	}
	return ""
}

// readable is a text with parameters for constants, without comments and superfluous white space. If that fails, it is
// the command alone.
func readable(text, command string) string {
	text, err := pgquery.Normalize(text)
	if err != nil {
		return command
	}
	scanned, err := pgquery.Scan(text)
	if err != nil {
		return command
	}
	var out strings.Builder
	end := 0
	for i, t := range scanned.Tokens {
		if t.Token == pg.Token_SQL_COMMENT || t.Token == pg.Token_C_COMMENT {
			continue
		}
		part := text[t.Start:t.End]
		if t.Token == pg.Token_SCONST || t.Token == pg.Token_USCONST {
			part = "'...'" // of a utility statement
		}
		if i > 0 && int(t.Start) > end && out.Len() > 0 && part != ")" {
			out.WriteByte(' ')
		}
		out.WriteString(part)
		end = int(t.End)
	}
	return strings.TrimRight(out.String(), "; ")
}

// cast gives a parameter a type.
func (x *editor) cast(p *pg.ParamRef, typ string) {
	end := x.end(p)
	if !strings.HasPrefix(x.text[end:], "::") {
		x.replace(end, end, "::"+typ)
	}
}

// end is where a parameter ends in the text.
func (x *editor) end(p *pg.ParamRef) int { return int(x.tokens[x.token(int(p.Location))].End) }

// separate puts a space behind parameters that stand for a constant right before a word: 'x'AND became $1AND.
func (x *editor) separate() {
	for i, t := range x.tokens[:max(0, len(x.tokens)-1)] {
		next := x.tokens[i+1]
		if t.Token == pg.Token_PARAM && next.Start == t.End && next.KeywordKind != pg.KeywordKind_NO_KEYWORD {
			x.replace(int(t.End), int(t.End), " ")
		}
	}
}

// literal turns a typed constant, date $1, into $1::date.
func (x *editor) literal(c *pg.TypeCast) {
	p := c.Arg.GetParamRef()
	if p == nil || c.TypeName.Location < 0 || c.TypeName.Location > p.Location {
		return
	}
	from, to := int(c.TypeName.Location), x.end(p)
	typ := strings.TrimSpace(x.text[from:p.Location])
	x.replace(from, to, x.text[p.Location:to]+"::"+typ)
}

// extract turns extract($1 from x) into a call of the function that it stands for.
func (x *editor) extract(f *pg.FuncCall) {
	if f.Funcformat != pg.CoercionForm_COERCE_SQL_SYNTAX || name(f.Funcname) != "extract" || f.Args[0].GetParamRef() == nil {
		return
	}
	x.replace(int(f.Location), int(f.Location), "pg_catalog.")
	from := x.tokens[x.find(x.token(int(f.Args[0].GetParamRef().Location)), pg.Token_FROM)]
	x.replace(len(strings.TrimRight(x.text[:from.Start], " ")), int(from.End), ",")
}

// anyOf turns x IN ($1), which version 18 writes for lists of any length, into x = ANY ($1).
func (x *editor) anyOf(e *pg.A_Expr) {
	first, operator := x.token(int(e.Location)), "= ANY"
	last := first
	if strings.EqualFold(x.word(first), "not") {
		last, operator = first+1, "<> ALL"
	}
	x.replace(int(x.tokens[first].Start), int(x.tokens[last].End), operator)
}

// array turns ARRAY[$1], which version 18 writes for arrays of any length, into $1.
func (x *editor) array(a *pg.A_ArrayExpr) {
	from := x.token(int(a.Location))
	to := x.find(from+2, pg.Token_ASCII_93)
	p := a.Elements[0].GetParamRef()
	x.replace(int(x.tokens[from].Start), int(x.tokens[to].End), x.text[p.Location:x.end(p)])
}

// quote makes a name an identifier.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
