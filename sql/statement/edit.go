package statement

import (
	"cmp"
	"slices"
	"strings"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// editor edits a statement text so that PREPARE accepts it and infers the right types.
type editor struct {
	text   string
	tokens []*pg.ScanToken // without comments
	ahead  time.Duration   // offset added to clock functions
	edits  []edit
}

// edit replaces a range of the text. The text is edited rather than deparsed, because the deparser prints some trees
// incorrectly.
type edit struct {
	from, to int
	text     string
}

func (x *editor) replace(from, to int, text string) { x.edits = append(x.edits, edit{from, to, text}) }

// edited applies the edits. Edits at the same offset are applied in the order in which they were added.
func (x *editor) edited() string {
	slices.SortStableFunc(x.edits, func(a, b edit) int { return cmp.Or(a.from-b.from, a.to-b.to) })
	var out strings.Builder
	at := 0
	for _, e := range x.edits {
		if e.from >= at { // otherwise it is inside a replaced range
			out.WriteString(x.text[at:e.from] + e.text)
			at = e.to
		}
	}
	return out.String() + x.text[at:]
}

func (x *editor) token(at int) int {
	i, _ := slices.BinarySearchFunc(x.tokens, at, func(t *pg.ScanToken, at int) int { return int(t.Start) - at })
	return i
}

func (x *editor) word(i int) string {
	if i >= len(x.tokens) {
		return ""
	}
	return x.text[x.tokens[i].Start:x.tokens[i].End]
}

// find returns the index of the next token of a kind outside parentheses, starting at i, or len(tokens).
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

func (x *editor) after(kind pg.Token) string {
	if i := x.find(0, kind); i < len(x.tokens) {
		return x.text[x.tokens[i].End:]
	}
	return ""
}

// readable replaces constants with parameters and removes comments and extra white space. On failure it returns only
// the command.
func readable(text, command string) string {
	text, err := pgquery.Normalize(text)
	tokens, scanErr := pgquery.Tokens(text)
	if err != nil || scanErr != nil {
		return command
	}
	var out strings.Builder
	for i, t := range tokens {
		part := text[t.Start:t.End]
		if t.Token == pg.Token_SCONST || t.Token == pg.Token_USCONST {
			part = "'...'" // a constant in a utility statement
		}
		if i > 0 && t.Start > tokens[i-1].End && part != ")" {
			out.WriteByte(' ')
		}
		out.WriteString(part)
	}
	return strings.TrimRight(out.String(), "; ")
}

// cast adds a cast to a node if it is a parameter without one.
func (x *editor) cast(n *pg.Node, typ string) {
	if p := n.GetParamRef(); p != nil && !strings.HasPrefix(x.text[x.end(p):], "::") {
		x.replace(x.end(p), x.end(p), "::"+typ)
	}
}

func (x *editor) end(p *pg.ParamRef) int { return int(x.tokens[x.token(int(p.Location))].End) }

// separate inserts a space between a parameter and a following keyword, because normalization turns 'x'AND into $1AND.
func (x *editor) separate() {
	for i, t := range x.tokens[:max(0, len(x.tokens)-1)] {
		next := x.tokens[i+1]
		if t.Token == pg.Token_PARAM && next.Start == t.End && next.KeywordKind != pg.KeywordKind_NO_KEYWORD {
			x.replace(int(t.End), int(t.End), " ")
		}
	}
}

func (x *editor) literal(c *pg.TypeCast) {
	p := c.Arg.GetParamRef()
	if p == nil || c.TypeName.Location < 0 || c.TypeName.Location > p.Location {
		return
	}
	from, to := int(c.TypeName.Location), x.end(p)
	typ := strings.TrimSpace(x.text[from:p.Location])
	x.replace(from, to, x.text[p.Location:to]+"::"+typ)
}

func (x *editor) extract(f *pg.FuncCall) {
	if f.Funcformat != pg.CoercionForm_COERCE_SQL_SYNTAX || pgquery.Last(f.Funcname) != "extract" || f.Args[0].GetParamRef() == nil {
		return
	}
	x.replace(int(f.Location), int(f.Location), "pg_catalog.")
	from := x.tokens[x.find(x.token(int(f.Args[0].GetParamRef().Location)), pg.Token_FROM)]
	x.replace(len(strings.TrimRight(x.text[:from.Start], " ")), int(from.End), ",")
}

// anyOf rewrites x IN ($1), which PostgreSQL 18 uses for lists of any length, to x = ANY ($1).
func (x *editor) anyOf(e *pg.A_Expr) {
	first, operator := x.token(int(e.Location)), "= ANY"
	last := first
	if strings.EqualFold(x.word(first), "not") {
		last, operator = first+1, "<> ALL"
	}
	x.replace(int(x.tokens[first].Start), int(x.tokens[last].End), operator)
}

// array rewrites ARRAY[$1], which PostgreSQL 18 uses for arrays of any length, to $1.
func (x *editor) array(a *pg.A_ArrayExpr) {
	from := x.token(int(a.Location))
	to := x.find(from+2, pg.Token_ASCII_93)
	p := a.Elements[0].GetParamRef()
	x.replace(int(x.tokens[from].Start), int(x.tokens[to].End), x.text[p.Location:x.end(p)])
}
