package rewrite

import (
	"cmp"
	"regexp"
	"strings"
	"unicode/utf8"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

func (e *expressions) operator(s *scope, n *pg.A_Expr) value {
	op := pgquery.Last(n.Name)
	refuseIf(e.convert.in.Own[op], n.Location, ownOperator, op)
	switch n.Kind {
	case pg.A_Expr_Kind_AEXPR_OP:
		return e.plainOperator(s, n, op)
	case pg.A_Expr_Kind_AEXPR_OP_ANY, pg.A_Expr_Kind_AEXPR_OP_ALL:
		return e.anyArray(s, n, op)
	case pg.A_Expr_Kind_AEXPR_DISTINCT:
		return e.convert.compare("IS DISTINCT FROM", e.value(s, n.Lexpr), e.value(s, n.Rexpr))
	case pg.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		return e.convert.compare("IS NOT DISTINCT FROM", e.value(s, n.Lexpr), e.value(s, n.Rexpr))
	case pg.A_Expr_Kind_AEXPR_NULLIF:
		nullIf := func(a []value) value { return e.convert.nullIf(a[0], a[1]) }
		return once(nullIf, e.value(s, n.Lexpr), e.value(s, n.Rexpr))
	case pg.A_Expr_Kind_AEXPR_IN:
		if row := n.Lexpr.GetRowExpr(); row != nil {
			return e.rowIn(s, row, n.Rexpr.GetList().Items, op == "<>")
		}
		l := e.value(s, n.Lexpr)
		return e.convert.membership(l, coerceInList(l, e.list(s, n.Rexpr.GetList().Items)), op == "<>")
	case pg.A_Expr_Kind_AEXPR_LIKE, pg.A_Expr_Kind_AEXPR_ILIKE:
		return e.like(s, n, op)
	case pg.A_Expr_Kind_AEXPR_BETWEEN, pg.A_Expr_Kind_AEXPR_NOT_BETWEEN:
		return once(func(a []value) value {
			return truth("("+e.convert.compare(">=", a[0], a[1]).sql+" AND "+e.convert.compare("<=", a[0], a[2]).sql+")",
				n.Kind == pg.A_Expr_Kind_AEXPR_NOT_BETWEEN)
		}, e.list(s, append([]*pg.Node{n.Lexpr}, n.Rexpr.GetList().Items...))...)
	}
	return unsupported(n.Location, "this operator")
}

// rowIn translates (a, b) IN ((1, 2), ...).
func (e *expressions) rowIn(s *scope, l *pg.RowExpr, items []*pg.Node, not bool) value {
	tests := make([]string, len(items))
	for i, item := range items {
		r := item.GetRowExpr()
		unsupportedIf(len(r.GetArgs()) != len(l.Args), l.Location, "this comparison of rows")
		pairs := make([]string, len(l.Args))
		for j := range l.Args {
			pairs[j] = e.convert.compare("=", e.value(s, l.Args[j]), e.value(s, r.Args[j])).sql
		}
		tests[i] = "(" + strings.Join(pairs, " AND ") + ")"
	}
	return truth(anyOf(tests), not)
}

// nullIf returns the type to which PostgreSQL's = converts the first operand, such as numeric for an integer and a
// numeric.
func (c *converter) nullIf(l, r value) value {
	equal := c.compare("=", l, r).sql
	compared, other := c.comparands("=", l, r)
	switch {
	case isNumber(l.oid) && isNumber(r.oid):
		if l.oid != types.Float4 && (isFloat(r.oid) || isInt(l.oid) && r.oid == types.Numeric) {
			l = toNumber(parseNumericText(l), other.oid)
		}
	case l.untyped(), isText(compared.oid), compared.oid == types.BPChar:
		if l = compared; l.oid == types.Varchar {
			l.oid = types.Text
		}
	case l.oid != compared.oid && !isDateTime(l.oid):
		unsupported(l.at, "NULLIF of these types")
	}
	l.konst, l.sql = false, "CASE WHEN "+equal+" THEN NULL ELSE "+l.sql+" END"
	return l
}

// comparisons are the operators that DuckDB shares and that never fail.
var comparisons = set("= <> < <= > >=")

func (e *expressions) plainOperator(s *scope, n *pg.A_Expr, op string) value {
	switch {
	case n.Lexpr == nil:
		return unary(op, e.value(s, n.Rexpr), n.Location)
	case op == "->>" || op == "->" || op == "#>>":
		return e.jsonOperator(s, n, op)
	}
	l, r := e.value(s, n.Lexpr), e.value(s, n.Rexpr)
	l.at = cmp.Or(l.at, n.Location)
	if op == "=" && (l.null || r.null) && e.nullEquals() {
		tested := n.Lexpr
		if l.null {
			tested = n.Rexpr
		}
		return e.nullTest(s, &pg.NullTest{Arg: tested, Nulltesttype: pg.NullTestType_IS_NULL})
	}
	return once(func(a []value) value { return e.binary(n, op, a[0], a[1]) }, l, r)
}

func (e *expressions) binary(n *pg.A_Expr, op string, l, r value) value {
	switch {
	case comparisons[op]:
		return e.convert.compare(op, l, r)
	case op == "||":
		return e.convert.concat(l, r, n.Location)
	case op == "~" || op == "~*" || op == "!~" || op == "!~*":
		return e.convert.regex(op, l, r, n.Location)
	}
	l, r = e.convert.operands(op, parseNumericText(l), parseNumericText(r), n.Location)
	refuseIf(l.opaque || r.opaque, n.Location, "values of this type cannot be computed with in the shadow")
	switch {
	case isNumber(l.oid) && isNumber(r.oid):
		return e.convert.numerics.number(op, l, r, n.Location)
	case isDateTime(l.oid) || isDateTime(r.oid) || l.oid == types.Interval || r.oid == types.Interval ||
		l.oid == types.Time:
		return e.convert.timeOperator(op, l, r, n.Location)
	case l.oid == types.LSN && r.oid == types.LSN && op == "-":
		return inDecimal(cast(l.sql, "HUGEINT")+" - "+cast(r.sql, "HUGEINT"), 21, 0)
	}
	return refuse(n.Location, noOperator, op, l.typeName(), r.typeName())
}

const ownOperator = "the primary's own operator %s is not supported by the shadow"

const noOperator = "operator %s of %s and %s is not supported by the shadow"

// nullEquals reports whether transform_null_equals is on, which makes x = NULL mean x IS NULL.
func (e *expressions) nullEquals() bool {
	holds := e.convert.constants.add("NULL::pg_catalog.text = NULL", types.Bool)
	return holds != nil && *holds == "true"
}

// operands types an untyped operand as PostgreSQL does: like the other operand, or as interval if added to a timestamp.
func (c *converter) operands(op string, l, r value, at int32) (value, value) {
	other := func(known value) uint32 {
		switch {
		case op == "+" && (known.oid == types.Timestamp || known.oid == types.TimestampTZ):
			return types.Interval
		case known.oid == types.Interval && (op == "*" || op == "/"):
			return types.Float8
		case op == "+" && known.oid == types.Date:
			unsupported(at, "this operator")
		}
		return known.oid
	}
	switch {
	case l.untyped() && r.untyped():
		unsupported(at, "operator %s of untyped constants", op)
	case l.untyped():
		l = c.as(l, other(r))
	case r.untyped():
		r = c.as(r, other(l))
	}
	return l, r
}

func unary(op string, v value, at int32) value {
	v = parseNumericText(v)
	switch {
	case v.opaque || !isNumber(v.oid) && v.oid != types.Interval || op != "-" && op != "+":
		unsupported(at, "operator %s", op)
	case op == "+":
	case v.dyn:
		return computed("sub", "0", v.operand())
	default:
		v.sql = "(-" + v.sql + ")"
	}
	return v
}

// anyArray translates x = ANY (array) and x <> ALL (array) for a constant array.
func (e *expressions) anyArray(s *scope, n *pg.A_Expr, op string) value {
	all, literal := n.Kind == pg.A_Expr_Kind_AEXPR_OP_ALL, n.Rexpr.GetAConst().GetSval()
	if !folds(n.Rexpr) && literal == nil || op != "=" && op != "<>" || (op == "=") == all {
		unsupported(n.Location, "this comparison with an array")
	}
	l := e.value(s, n.Lexpr)
	var oid uint32
	var text *string
	if literal != nil {
		oid, text = e.convert.arrayFor(l, literal.Sval)
	} else {
		oid, text = e.convert.constants.computed(n.Rexpr)
	}
	items, known := e.convert.list(oid, text, n.Location)
	if !known && !e.convert.constants.pending() {
		return of(types.Bool, cast("NULL", "BOOLEAN"))
	}
	if len(items) == 0 {
		e.convert.comparands("=", l, e.convert.literal(elements[oid], nil, n.Location))
	}
	return e.convert.membership(l, items, all)
}

// arrayFor parses a literal as an array of v's type.
func (c *converter) arrayFor(v value, literal string) (oid uint32, text *string) {
	element := v.oid
	if element == types.Varchar { // varchar uses the operators of text
		element = types.Text
	}
	for array, of := range elements {
		if of == element {
			return array, c.constants.add("CAST("+quote.Literal(literal)+" AS "+types.Of(of, -1).Name+"[])", array)
		}
	}
	refuse(v.at, "arrays of this type are not supported by the shadow")
	return 0, nil
}

// like adds PostgreSQL's default escape character, unless the pattern does not use it.
func (e *expressions) like(s *scope, n *pg.A_Expr, op string) value {
	r := e.value(s, n.Rexpr)
	escape := " ESCAPE '\\'"
	if r.lit != nil && !strings.Contains(*r.lit, `\`) {
		escape = ""
	}
	word := map[string]string{"~~": " LIKE ", "!~~": " NOT LIKE ", "~~*": " ILIKE ", "!~~*": " NOT ILIKE "}[op]
	unsupportedIf(word == "", n.Location, "this operator")
	l := padded(e.value(s, n.Lexpr))
	oneCollation(l, r)
	if strings.HasSuffix(op, "*") {
		checkCaseMapping(n.Location, l, r)
	}
	return of(types.Bool, "("+e.convert.textual(l)+word+e.convert.textual(r)+escape+")")
}

// concat translates ||, converting other types to PostgreSQL's text form.
func (c *converter) concat(l, r value, at int32) value {
	l, r = l.orText(), r.orText()
	textual := func(v value) bool { return isText(v.oid) || v.oid == types.BPChar }
	unsupportedIf(!textual(l) && !textual(r) || l.opaque || r.opaque, at, "operator || of these types")
	return of(types.Text, "("+c.text(l)+" || "+c.text(r)+")")
}

// safePattern matches regular expressions that mean the same in both engines: only punctuation escapes, no back
// references or lookaround, and anchors only at the ends of branches.
var safePattern = regexp.MustCompile(`^\^?(?:[^\\(){}\[\]^$|]|\\[.^$*+?()\[\]{}|/-]|\((?:\?:)?\^?|\$?\)|\$?\|\^?|\{\d{1,2}(?:,\d{0,2})?\}|\[\^?-?(?:\w-\w|[\w .,:;@/_])+-?\])*\$?$`)

// misplaced matches a quantifier without an operand, which RE2 allows after an anchor, and engine-specific groups.
var misplaced = regexp.MustCompile(`^\*\*\*|(?:^|[^\\])\^[*+?{]|\(\?[^:]`)

// opening matches the start of a non-capturing group, and escapes so that they are skipped.
var opening = regexp.MustCompile(`\\.|\(\?:`)

// digits expands the escapes that mean the same in every libc locale. Inside brackets the expansion fails safePattern.
var (
	escaped = regexp.MustCompile(`\\.`)
	digits  = map[string]string{`\d`: "[0-9]", `\D`: "[^0-9]"}
)

func (c *converter) regex(op string, l, r value, at int32) value {
	pattern := r.text("a regular expression")
	oneCollation(l, r)
	if !l.Cased { // ICU may recognize other digits
		pattern = escaped.ReplaceAllStringFunc(pattern, func(s string) string { return cmp.Or(digits[s], s) })
	}

	_, err := regexp.Compile(pattern)
	blind := strings.HasSuffix(op, "*") // case-insensitive
	if err != nil || !safePattern.MatchString(pattern) || misplaced.MatchString(pattern) ||
		strings.Contains(pattern, "[:") ||
		blind && strings.ContainsFunc(pattern, func(r rune) bool { return r >= utf8.RuneSelf }) {
		unsupported(at, "this regular expression")
	}

	// DuckDB 1.5.6 converts a pattern without captures to LIKE, ignoring empty groups and inner anchors.
	pattern = opening.ReplaceAllStringFunc(pattern, func(s string) string { return strings.TrimSuffix(s, "?:") })
	flags, subject := "'s'", c.textual(padded(l))
	if blind {
		checkCaseMapping(at, l)
		flags = "'is'"
		if strings.ContainsAny(pattern, "sSkK[") { // RE2 also matches these to the long s and the Kelvin sign
			subject = call("replace", call("replace", subject, "'ſ'", "'ø'"), "'\u212a'", "'ø'")
		}
	}
	return truth(call("regexp_matches", subject, quote.Standard(pattern), flags), strings.HasPrefix(op, "!"))
}

// jsonOperator translates a chain of -> with constant keys that ends in ->>. DuckDB parses JSON numbers as doubles and
// would lose digits, so numbers are extracted from the stored text, which has PostgreSQL's exact form.
func (e *expressions) jsonOperator(s *scope, n *pg.A_Expr, op string) value {
	refuseIf(op != "->>", n.Location, "operator %s is supported by the shadow only before ->>", op)
	path := []string{e.jsonKey(s, n.Rexpr)}
	base := n.Lexpr
	for x := base.GetAExpr(); x != nil && x.Kind == pg.A_Expr_Kind_AEXPR_OP && pgquery.Last(x.Name) == "->"; x = base.GetAExpr() {
		path = append([]string{e.jsonKey(s, x.Rexpr)}, path...)
		base = x.Lexpr
	}

	v := e.value(s, base)
	unsupportedIf(v.oid != types.JSONB, n.Location, "operator ->> of this type")
	place := quote.Standard("$" + strings.Join(path, ""))
	plain := call("json_extract_string", "x", place)
	if len(path) > 1 {
		plain = "CASE json_type(x, " + place + ") WHEN 'DOUBLE' THEN " +
			fail("0A000", "this JSON number is not supported by the shadow") +
			" WHEN 'OBJECT' THEN " + fail("0A000", "a JSON object as text is not supported by the shadow") +
			" WHEN 'ARRAY' THEN " + fail("0A000", "a JSON array as text is not supported by the shadow") + " ELSE " +
			plain + " END"
		return of(types.Text, let(v.sql, plain))
	}

	pattern := quote.Standard(`[{ ]` + regexp.QuoteMeta(path[0][1:]) + `: (-?[0-9][-+0-9.eE]*)`)
	numbers := "regexp_extract_all(x, " + pattern + ", 1)"
	return of(types.Text, let(v.sql,
		"CASE WHEN json_type(x, "+place+") IN ('DOUBLE', 'UBIGINT', 'BIGINT', 'HUGEINT') THEN "+
			"CASE WHEN len("+numbers+") = 1 THEN "+
			numbers+"[1] ELSE "+
			fail("0A000", "this JSON number is not supported by the shadow")+" END "+
			"WHEN json_type(x, "+place+") IN ('OBJECT', 'ARRAY') THEN "+
			fail("0A000", "JSON objects and arrays as text are not supported by the shadow")+" ELSE "+plain+" END"))
}

// jsonKey returns a constant key as a DuckDB path step. The step never indexes an array, even for a numeric key.
func (e *expressions) jsonKey(s *scope, n *pg.Node) string {
	v := e.value(s, n)
	refuseIf(v.lit == nil && !isText(v.oid), location(n), "JSON array elements are not supported by the shadow")
	k := v.text("a JSON key")
	unsupportedIf(k == "" || strings.ContainsAny(k, "\"\\"), location(n), "this JSON key")
	return `."` + k + `"`
}
