package rewrite

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// Equality says how to test two values of a type for equality using only their texts.
type Equality uint8

// Most types have several texts for equal values, such as {1.0} and {1.00}, so only PostgreSQL can compare them.
const (
	ByPostgres  Equality = iota
	ByText               // values are equal exactly if their texts are
	ByLowerCase          // citext
)

// Type is the mirror's description of a type that package types does not list.
type Type struct {
	Name   string // for a cast on the mirror
	Enum   bool
	Labels []string // enum labels, in order
	Equal  Equality
	Styled bool // the text form depends on session settings
	// Monetary means that the text form depends on lc_monetary.
	Monetary bool
}

// checkComparable rejects values whose equality or order differs in DuckDB.
func (c *converter) checkComparable(v value, ordered bool) {
	switch {
	case v.opaque && (ordered || v.equal == ByPostgres):
		refuse(v.at, "values of this type cannot be compared in the shadow")
	case v.opaque && c.styled(v.oid):
		refuse(v.at, "values of this type are kept as text, which another DateStyle, "+
			"TimeZone, lc_monetary or format of output would change")
	case v.opaque && v.equal == ByLowerCase:
		checkCaseMapping(v.at, value{Collation: c.collation})
	case ordered && v.Collated:
		refuse(v.at, "text of this collation cannot be ordered in the shadow")
	}
}

// enumRank replaces an enum value with its label's position, which is its sort order. Other values are unchanged.
func (c *converter) enumRank(v value) value {
	labels := c.in.Types[v.oid].Labels
	if labels == nil {
		return v
	}
	places := "CASE " + v.sql
	for i, label := range labels {
		places += fmt.Sprintf(" WHEN %s THEN %d", quote.Standard(label), i+1)
	}
	places += " ELSE CASE WHEN " + v.sql + " IS NOT NULL THEN " +
		fail("0A000", "this enum label no longer exists") + " END END"
	return value{oid: types.Int4, sql: cast(places, "INTEGER"), konst: v.konst, at: v.at}
}

// checkGroupable rejects values that DuckDB would group differently from PostgreSQL.
func (c *converter) checkGroupable(v value) {
	switch {
	case v.dyn:
		unsupported(v.at, "grouping by a numeric of varying scale")
	case v.oid == types.Interval, v.equal == ByLowerCase: // 1 day and 24 hours are equal but print differently
		unsupported(v.at, "grouping by values that are equal and look different")
	}
	c.checkComparable(v, false)
	oneCollation(v)
}

// styled reports whether the session's settings may format a type differently from the text that the primary sent.
func (c *converter) styled(oid uint32) bool {
	made, known := c.in.Types[oid]
	return !c.in.Plain && (made.Styled || !known && oid >= FirstUserOID) || !c.in.Dollars && made.Monetary
}

// comparands casts two values to the type in which PostgreSQL compares them.
func (c *converter) comparands(op string, l, r value) (value, value) {
	refuseIf(c.in.Own["="], l.at, ownOperator, op)
	ordered := op != "=" && op != "<>" && !strings.HasPrefix(op, "IS ")
	l, r = parseNumericText(l).amount(), parseNumericText(r).amount()
	switch {
	case l.untyped() && r.untyped():
		l, r = l.orText(), r.orText()
	case l.untyped():
		l = c.as(l, r.oid)
	case r.untyped():
		r = c.as(r, l.oid)
	}

	if ordered {
		l, r = c.enumRank(l), c.enumRank(r)
	}
	c.checkComparable(l, ordered)
	c.checkComparable(r, ordered)
	oneCollation(l, r)

	// character(n) and varchar compare as character(n), ignoring trailing spaces. With text, they compare as text.
	switch {
	case l.oid == types.BPChar && r.oid == types.Varchar:
		r.oid = types.BPChar
	case l.oid == types.Varchar && r.oid == types.BPChar:
		l.oid = types.BPChar
	case isText(l.oid) && r.oid == types.BPChar, l.oid == types.BPChar && isText(r.oid):
		l, r = c.explicit(l, types.Text), c.explicit(r, types.Text)
	}

	switch {
	case l.oid == r.oid || isText(l.oid) && isText(r.oid):
	case isNumber(l.oid) && isNumber(r.oid):
		oid := wider(l.oid, r.oid)
		if isFloat(oid) {
			oid = types.Float8
		}
		l, r = toNumber(l, oid), toNumber(r, oid)
	case l.oid == types.OID && isInt(r.oid) || r.oid == types.OID && isInt(l.oid):
		l, r = of(types.Int8, cast(l.sql, "BIGINT")), of(types.Int8, cast(r.sql, "BIGINT"))
	case isDateTime(l.oid) && isDateTime(r.oid):
		oid := laterDateTime(l.oid, r.oid)
		if c.in.UTC && (l.konst && l.oid == types.TimestampTZ || r.konst && r.oid == types.TimestampTZ) {
			oid = types.Timestamp // cast the constant, so that DuckDB can use it to skip rows
		}
		l, r = c.explicit(l, oid), c.explicit(r, oid)
	default:
		refuse(l.at, noOperator, op, l.typeName(), r.typeName())
	}

	if l.dyn != r.dyn {
		l, r = varying(l), varying(r)
	}
	return l, r
}

func (c *converter) compare(op string, l, r value) value {
	l, r = c.comparands(op, l, r)
	if l.dyn && strings.ContainsAny(op, "<>") && op != "<>" {
		return of(types.Bool, "("+guarded(numeric("compare", l.operand(), r.operand())+".v")+" "+op+" 0)")
	}
	return of(types.Bool, "("+l.key()+" "+op+" "+r.key()+")")
}

// coerceInList casts the constants of an IN list, if there are several, to their common float type with the left side.
func coerceInList(l value, items []value) []value {
	oid, constants := l.oid, 0
	for _, v := range items {
		if !v.konst {
			continue
		}
		constants++
		if isNumber(oid) && isNumber(v.oid) {
			oid = wider(oid, v.oid)
		}
	}
	for i, v := range items {
		if constants > 1 && v.konst && isFloat(oid) && isNumber(v.oid) {
			items[i] = toNumber(v, oid)
		}
	}
	return items
}

// maxCompared is the longest IN list that is compared item by item. Longer lists become a join.
const maxCompared = 100

// constantsQuery returns a query that yields the constants. Literals of one type share a cast, because casts are slow in
// DuckDB.
func constantsQuery(constants []value) string {
	lists := map[string][]string{} // by list type; "" for non-literals
	for _, v := range constants {
		typ, item := "", v.key()
		if l := v.literal(); l != "" {
			typ, item = v.duck()+"[]", l
		}
		lists[typ] = append(lists[typ], item)
	}
	var queries []string
	for _, typ := range slices.Sorted(maps.Keys(lists)) {
		list := "[" + strings.Join(lists[typ], ", ") + "]"
		if typ != "" {
			list = cast(list, typ)
		}
		queries = append(queries, "SELECT unnest("+list+")")
	}
	return strings.Join(queries, " UNION ALL ")
}

// membership prints IN if all items compare in the same type, and otherwise comparisons joined by OR.
func (c *converter) membership(l value, items []value, not bool) value {
	if len(items) == 0 {
		return truth("FALSE", not)
	}
	var lefts, keys []string
	var right []value
	left, alike := "", true
	for _, r := range items {
		a, b := c.comparands("=", l, r)
		if key := a.key(); key != left {
			alike, left = left == "", key
			c.spend(left)
		}
		lefts, keys, right = append(lefts, left), append(keys, b.key()), append(right, b)
	}

	switch {
	case !alike:
		tests := make([]string, len(keys))
		for i := range keys {
			tests[i] = "(" + lefts[i] + " = " + keys[i] + ")"
			c.spend(tests[i])
		}
		return truth(anyOf(tests), not)
	case len(keys) > maxCompared:
		return truth("("+left+" IN ("+constantsQuery(right)+"))", not)
	}
	return truth("("+left+" IN ("+strings.Join(keys, ", ")+"))", not)
}

// Collation holds the properties of a text's collation and encoding that affect translation.
type Collation struct {
	Own              uint32 // OID of the column's collation; 0 for the database default
	Collated         bool   // the order is not bytewise
	Cased            bool   // case mapping differs from Unicode's
	Nondeterministic bool   // different texts can be equal
	Recoded          bool   // the primary's encoding is not UTF-8
	Bytewise         bool   // each byte is a character, as in SQL_ASCII
	Mixed            bool   // conflicting collations, which PostgreSQL refuses to compare
}

// with returns the collation of an expression that combines two texts.
func (c Collation) with(o Collation) Collation {
	return Collation{Own: max(c.Own, o.Own), Collated: c.Collated || o.Collated, Cased: c.Cased || o.Cased,
		Nondeterministic: c.Nondeterministic || o.Nondeterministic, Recoded: c.Recoded || o.Recoded,
		Bytewise: c.Bytewise || o.Bytewise, Mixed: c.Mixed || o.Mixed || c.Own != o.Own && c.Own != 0 && o.Own != 0}
}

// oneCollation rejects texts with conflicting collations, for which PostgreSQL requires COLLATE.
func oneCollation(values ...value) {
	all := Collation{}
	for _, v := range values {
		if all = all.with(v.Collation); all.Mixed {
			refuse(v.at, "texts of different collations are not compared in the shadow")
		}
	}
}

// checkCaseMapping rejects text whose case mapping differs from Unicode's.
func checkCaseMapping(at int32, values ...value) {
	for _, v := range values {
		refuseIf(v.Cased, at, "upper and lower case of this collation are not supported by the shadow")
	}
}
