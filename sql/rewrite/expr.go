package rewrite

import (
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/types"
)

// expressions translates the expressions of one statement.
type expressions struct {
	convert       *converter
	query         func(*pg.SelectStmt, *scope) *table // translates subqueries
	depth         int                                 // current nesting depth, including queries
	named         []Collation                         // of the columns referenced so far
	filters       map[*pg.BoolExpr]bool               // conditions in which NULL acts as false
	conditions    map[*pg.Node]string                 // the latest translation of each condition
	candidates    map[*pg.SelectStmt]string           // see findCandidates
	constantNodes constantCache
	inlined       int   // sum of value.inlined over the referenced columns
	shape         shape // of the current query
}

// value translates an expression. In a grouped SELECT, a grouping expression is matched as a whole.
func (e *expressions) value(s *scope, n *pg.Node) value {
	if e.depth++; e.depth > 400 {
		refuse(location(n), "the expression is nested too deeply for the shadow")
	}
	defer func() { e.depth-- }()
	if e.constantNodes.folds(n) {
		oid, text := e.convert.constants.computed(n)
		if _, isList := elements[oid]; isList {
			refuse(location(n), "arrays are supported only in = ANY (...) by the shadow")
		}
		v := e.convert.literal(oid, text, location(n))
		e.convert.spend(v.sql)
		return v
	}

	if g := s.groups; g != nil && g.raw == 0 && len(g.exprs) > 0 && n.GetAConst() == nil && n.GetSubLink() == nil {
		g.raw++
		v := e.plain(s, n)
		g.raw--
		if g.exprs[v.sql] {
			return v
		}
	}
	return e.plain(s, n)
}

func (e *expressions) list(s *scope, nodes []*pg.Node) []value {
	out := make([]value, len(nodes))
	for i, n := range nodes {
		out[i] = e.value(s, n)
	}
	return out
}

func (e *expressions) boolean(s *scope, n *pg.Node) string {
	e.conditions[n] = e.convert.as(e.value(s, n), types.Bool).sql
	return e.conditions[n]
}

// filter translates a condition in which NULL and false are equivalent.
func (e *expressions) filter(s *scope, n *pg.Node) string {
	pgquery.Walk(n, func(m proto.Message) bool {
		b, ok := m.(*pg.BoolExpr)
		if ok = ok && b.Boolop != pg.BoolExprType_NOT_EXPR; ok {
			e.filters[b] = true
		}
		_, wrapper := m.(*pg.Node)
		return ok || wrapper
	})
	return e.boolean(s, n)
}

// plain translates the supported node types and rejects all others.
func (e *expressions) plain(s *scope, n *pg.Node) value {
	var v value
	named := len(e.named)
	switch x := pgquery.Content(n).(type) {
	case *pg.A_Const:
		v = plainLiteral(x)
	case *pg.ColumnRef:
		v = s.column(x)
		e.named, e.inlined = append(e.named, v.Collation), e.inlined+v.inlined
	case *pg.TypeCast:
		v = once(func(a []value) value { return e.typeCast(x, a[0]) }, e.value(s, x.Arg))
	case *pg.A_Expr:
		v = e.operator(s, x)
	case *pg.BoolExpr:
		v = e.boolExpr(s, x)
	case *pg.NullTest:
		v = e.nullTest(s, x)
	case *pg.BooleanTest:
		v = of(types.Bool, "("+e.boolean(s, x.Arg)+" "+booleanTests[x.Booltesttype]+")")
	case *pg.CaseExpr:
		v = e.caseExpr(s, x)
	case *pg.CoalesceExpr:
		v = e.variadic("coalesce", e.list(s, x.Args))
	case *pg.MinMaxExpr:
		v = e.minMax(x, e.list(s, x.Args))
	case *pg.FuncCall:
		v = e.call(s, x)
	case *pg.SubLink:
		v = e.subLink(s, x)
	case *pg.GroupingFunc:
		v = of(types.Int4, cast(call("grouping", texts(e.list(s, x.Args))...), "INTEGER"))
	case *pg.CollateClause:
		v = e.collate(s, x)
	default:
		unsupported(location(n), "this expression")
	}

	e.convert.spend(v.sql)
	if v.at == 0 {
		v.at = location(n)
	}

	// The result's collation combines those of its columns and the database default.
	if isText(v.oid) && n.GetColumnRef() == nil && n.GetCollateClause() == nil {
		v.Collation = v.with(e.convert.collation)
		for _, c := range e.named[named:] {
			v.Collation = v.with(c)
		}
	}
	return v
}

func texts(values []value) []string {
	out := make([]string, len(values))
	for i, v := range values {
		out[i] = v.sql
	}
	return out
}

func (e *expressions) boolExpr(s *scope, n *pg.BoolExpr) value {
	refuseIf(n.Boolop == pg.BoolExprType_OR_EXPR && alternations(n) > maxAlternations, n.Location, tooComplex)
	parts := make([]string, len(n.Args))
	for i, a := range n.Args {
		parts[i] = e.boolean(s, a)
	}

	switch n.Boolop {
	case pg.BoolExprType_NOT_EXPR:
		return truth(parts[0], true)
	case pg.BoolExprType_OR_EXPR:
		for i, part := range parts {
			// DuckDB 1.5.6 skips stored blocks that have only NULLs for such a branch, although these are distinct.
			if strings.Contains(part, " DISTINCT FROM ") {
				parts[i] = hideFromOptimizer(part)
			}
		}
		return of(types.Bool, anyOf(parts))
	}

	text := "(" + strings.Join(parts, " AND ") + ")"
	// DuckDB 1.5.6 rewrites a = b OR (a IS NULL AND b IS NULL) to IS NOT DISTINCT FROM, which is never NULL.
	if !e.filters[n] && strings.Count(text, " IS NULL)") > 1 {
		text = hideFromOptimizer(text)
	}
	return of(types.Bool, text)
}

func (e *expressions) nullTest(s *scope, n *pg.NullTest) value {
	v := e.value(s, n.Arg).orText()
	if v.oid >= FirstUserOID && v.equal == ByPostgres { // a composite of NULLs IS NULL
		refuse(location(n.Arg), "values of this type cannot be tested for NULL in the shadow")
	}
	if n.Nulltesttype == pg.NullTestType_IS_NULL {
		return of(types.Bool, "("+v.sql+" IS NULL)")
	}
	return of(types.Bool, "("+v.sql+" IS NOT NULL)")
}

var booleanTests = map[pg.BoolTestType]string{pg.BoolTestType_IS_TRUE: "IS NOT DISTINCT FROM TRUE",
	pg.BoolTestType_IS_NOT_TRUE: "IS DISTINCT FROM TRUE", pg.BoolTestType_IS_FALSE: "IS NOT DISTINCT FROM FALSE",
	pg.BoolTestType_IS_NOT_FALSE: "IS DISTINCT FROM FALSE", pg.BoolTestType_IS_UNKNOWN: "IS NULL",
	pg.BoolTestType_IS_NOT_UNKNOWN: "IS NOT NULL"}

// caseExpr may evaluate a simple CASE's operand once per branch, which is safe because nothing here is volatile.
func (e *expressions) caseExpr(s *scope, n *pg.CaseExpr) value {
	var tests, results []value
	for _, w := range n.Args {
		when := w.GetCaseWhen()
		if n.Arg != nil {
			tests = append(tests, e.value(s, when.Expr))
		} else {
			tests = append(tests, of(types.Bool, e.filter(s, when.Expr)))
		}
		results = append(results, e.value(s, when.Result))
	}

	last := value{oid: types.Unknown, null: true, konst: true}
	if n.Defresult != nil {
		last = e.value(s, n.Defresult)
	}
	results = append(results, last)
	if n.Arg == nil {
		return e.choose(texts(tests), results)
	}

	args := slices.Concat([]value{e.value(s, n.Arg)}, tests, results)
	simple := func(a []value) value {
		conditions := make([]string, len(tests))
		for i := range tests {
			conditions[i] = e.convert.compare("=", a[0], a[1+i]).sql
			e.convert.spend(conditions[i])
		}
		return e.choose(conditions, a[1+len(tests):])
	}
	if slices.ContainsFunc(args[1:], func(v value) bool { return !v.konst && strings.Contains(v.sql, "(") }) {
		return simple(args) // once would also evaluate untaken branches, which may fail
	}
	return once(simple, args...)
}

// choose builds a searched CASE. The last result is the ELSE branch.
func (e *expressions) choose(conditions []string, results []value) value {
	choice := func(texts []string) string {
		return "CASE" + whens(conditions, " THEN ", texts) + " ELSE " + texts[len(conditions)] + " END"
	}
	out := e.convert.settled(results)
	out.sql = choice(e.convert.castAllLike(results, out))
	return picked(out, results, choice, func(_, scales []string) string { return choice(scales) })
}

func whens(tests []string, then string, results []string) string {
	var b strings.Builder
	for i, test := range tests {
		b.WriteString(" WHEN " + test + then + results[i])
	}
	return b.String()
}

// variadic calls a function whose arguments and result share a type.
func (e *expressions) variadic(f string, values []value) value {
	choice := func(texts []string) string {
		if len(texts) == 1 { // a one-argument least is reserved; see hideFromOptimizer
			return texts[0]
		}
		return call(f, texts...)
	}
	out := e.convert.settled(values)
	out.sql = choice(e.convert.castAllLike(values, out))
	if f == "coalesce" {
		return picked(out, values, choice, firstScale)
	}
	return picked(out, values, choice, func(numbers, scales []string) string { // among equal values PostgreSQL keeps the first
		return "CASE " + choice(numbers) + whens(numbers, " THEN ", scales) + " END"
	})
}

// minMax translates GREATEST and LEAST, which ignore NULL in both engines.
func (e *expressions) minMax(n *pg.MinMaxExpr, args []value) value {
	f := "greatest"
	if n.Op == pg.MinMaxOp_IS_LEAST {
		f = "least"
	}
	v := e.variadic(f, args)
	e.convert.checkComparable(v, true)
	unsupportedIf(v.oid == types.Interval, n.Location, "%s of intervals", f)
	if !v.dyn {
		return v
	}
	number, scale, ok := v.split()
	unsupportedIf(!ok, n.Location, "%s of numerics of varying scale", f)
	return withDisplayScale(number, scale)
}

// collate accepts only bytewise collations, which match DuckDB's order.
func (e *expressions) collate(s *scope, n *pg.CollateClause) value {
	schema, name := qualified(n.Collname)
	if schema != "" || name != "C" && name != "POSIX" && name != "ucs_basic" {
		unsupported(n.Location, "collation \"%s\"", name)
	}
	v := e.value(s, n.Arg).orText()
	v.opaque = v.opaque && !v.Nondeterministic
	v.Collation = Collation{Cased: true, Recoded: v.Recoded} // case mapping affects only ASCII
	return v
}

func (e *expressions) subLink(s *scope, n *pg.SubLink) value {
	if n.SubLinkType == pg.SubLinkType_EXISTS_SUBLINK {
		if test := e.byExtremes(s, n.Subselect); test != "" {
			return of(types.Bool, call("coalesce", test, "FALSE"))
		}
	}

	rel := e.query(n.Subselect.GetSelectStmt(), s)
	e.shape.addSubquery(rel.shape, n.SubLinkType == pg.SubLinkType_EXPR_SUBLINK)
	word := " ANY "
	switch n.SubLinkType {
	case pg.SubLinkType_EXISTS_SUBLINK:
		return of(types.Bool, "EXISTS ("+rel.sql+")")
	case pg.SubLinkType_EXPR_SUBLINK:
		unsupportedIf(len(rel.cols) != 1, n.Location, "a subquery without one column")
		v := rel.decided().cols[0].value
		v.sql = "(" + rel.sql + ")"
		return v
	case pg.SubLinkType_ANY_SUBLINK:
	case pg.SubLinkType_ALL_SUBLINK:
		word = " ALL "
	default:
		unsupported(n.Location, "this kind of subquery")
	}

	if n.Testexpr.GetRowExpr() != nil || len(rel.cols) != 1 {
		refuse(n.Location, "row comparisons are not supported by the shadow")
	}
	op := "="
	if len(n.OperName) > 0 {
		op = pgquery.Last(n.OperName)
	}

	l, r := e.convert.comparands(op, e.value(s, n.Testexpr), rel.decided().cols[0].value)
	if l.oid == types.Numeric && !l.dyn {
		l, r = sameDecimal(l, r) // DuckDB 1.5.6 would round the subquery's values if the digits do not fit
	}
	return of(types.Bool, "("+l.key()+" "+op+word+"(SELECT "+r.key()+" FROM ("+rel.sql+") AS "+rel.alias+"))")
}

// castNames lists the supported cast targets, as pg_query spells them.
var castNames = map[string]uint32{"bool": types.Bool, "int2": types.Int2, "int4": types.Int4, "int8": types.Int8,
	"float4": types.Float4, "float8": types.Float8, "numeric": types.Numeric, "text": types.Text, "varchar": types.Varchar,
	"date": types.Date, "time": types.Time, "timestamp": types.Timestamp, "timestamptz": types.TimestampTZ,
	"interval": types.Interval, "uuid": types.UUID, "pg_lsn": types.LSN, "oid": types.OID}

// typeCast translates a cast of a non-constant value.
func (e *expressions) typeCast(n *pg.TypeCast, v value) value {
	name := pgquery.Last(n.TypeName.Names)
	oid, ok := castNames[name]
	if !ok || len(n.TypeName.ArrayBounds) > 0 || e.convert.in.Own["::"] {
		refuse(n.Location, "casts to type %s are not supported by the shadow", name)
	}
	var mods []int
	for _, m := range n.TypeName.Typmods {
		mods = append(mods, int(m.GetAConst().GetIval().GetIval()))
	}

	if isNumber(oid) && (oid != types.Numeric || len(mods) > 0) {
		v = parseNumericText(v)
	}
	if v.opaque && v.oid != oid {
		if isText(oid) && len(mods) == 0 && (e.convert.in.Types[v.oid].Enum || v.equal == ByLowerCase ||
			v.oid == types.JSONB || v.oid == types.JSON || v.oid == types.Numeric) {
			return of(oid, v.sql)
		}
		refuse(n.Location, "values of this type cannot be cast in the shadow")
	}

	out := e.convert.explicit(v, oid)
	switch {
	case len(mods) == 0:
		return out
	case oid == types.Numeric:
		scale := 0
		if len(mods) > 1 {
			scale = mods[1]
		}
		unsupportedIf(scale < 0 || mods[0] > 38 || scale > mods[0], n.Location, "numeric of this precision")
		return inDecimal(round(out, scale, false).sql, mods[0], scale)
	case oid == types.Varchar:
		e.convert.checkCharacters(n.Location)
		return of(oid, call("substr", out.sql, "1", strconv.Itoa(mods[0])))
	}
	return unsupported(n.Location, "this cast")
}
