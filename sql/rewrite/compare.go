package rewrite

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/sql/types"
)

// Equality says how the texts of two values tell whether PostgreSQL finds the values equal.
type Equality uint8

// The ways. Of most types one value may have several texts, such as {1.0} and {1.00}: only PostgreSQL compares them.
const (
	ByPostgres  Equality = iota
	ByText               // equal values have the same text, and others another
	ByLowerCase          // citext
)

// Type is what the mirror says of a type that has no row in package types.
type Type struct {
	Name   string // for a cast on the mirror
	Enum   bool
	Labels []string // an enum's, in their order
	Equal  Equality
	Styled bool // settings of a session change the text of its values
	// so does lc_monetary
	Monetary bool
}

// comparable refuses what has no order or equality that DuckDB shares.
func (c *converter) comparable(v value, ordered bool) {
	switch {
	case v.opaque && (ordered || v.equal == ByPostgres):
		refuse(v.at, "values of this type cannot be compared in the shadow")
	case v.opaque && c.styled(v.oid):
		refuse(v.at, "values of this type are kept as text, which another DateStyle, "+
			"TimeZone, lc_monetary or format of output would change")
	case v.opaque && v.equal == ByLowerCase:
		cased(v.at, value{Collation: c.collation})
	case ordered && v.Collated:
		refuse(v.at, "text of this collation cannot be ordered in the shadow")
	}
}

// ranked is the place of an enum's value among the labels, by which PostgreSQL orders them, or a value of any other
// type itself.
func (c *converter) ranked(v value) value {
	labels := c.in.Types[v.oid].Labels
	if labels == nil {
		return v
	}
	places := "CASE " + v.sql
	for i, label := range labels {
		places += fmt.Sprintf(" WHEN %s THEN %d", quoteLiteral(label), i+1)
	}
	places += " ELSE CASE WHEN " + v.sql + " IS NOT NULL THEN " +
		fail("0A000", "this label is not one of today's") + " END END"
	return value{oid: types.Int4, sql: cast(places, "INTEGER"), konst: v.konst, at: v.at}
}

// distinctable refuses what cannot be grouped as PostgreSQL groups it.
func (c *converter) distinctable(v value) {
	switch {
	case v.dyn:
		refuse(v.at, "grouping by a numeric of varying scale is not supported by the shadow")
	case v.oid == types.Interval, v.equal == ByLowerCase: // 1 day and 24 hours are equal and look different
		refuse(v.at, "grouping by values that are equal and look different is not supported by the shadow")
	}
	c.comparable(v, false)
	oneCollation(v)
}

// styled says that settings of the session may change the text of a type's values from what the primary wrote.
func (c *converter) styled(oid uint32) bool {
	made, known := c.in.Types[oid]
	return !c.in.Plain && (made.Styled || !known && oid >= FirstUserOID) || !c.in.Dollars && made.Monetary
}

// comparands casts two values to the type PostgreSQL compares them in.
func (c *converter) comparands(op string, l, r value) (value, value) {
	refuseIf(c.in.Own["="], l.at, ownOperator, op)
	ordered := op != "=" && op != "<>" && !strings.HasPrefix(op, "IS ")
	l, r = numbered(l).amount(), numbered(r).amount()
	switch {
	case l.undecided() && r.undecided():
		l, r = l.decided(), r.decided()
	case l.undecided():
		l = c.as(l, r.oid)
	case r.undecided():
		r = c.as(r, l.oid)
	}
	if ordered {
		l, r = c.ranked(l), c.ranked(r)
	}
	c.comparable(l, ordered)
	c.comparable(r, ordered)
	oneCollation(l, r)
	// a character(n) beside a varchar makes both character(n), whose spaces at the end do not count; beside a text it is
	// a text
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
			oid = types.Timestamp // the constant is cast, so that DuckDB can pass over rows by it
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
		return of(types.Bool, "("+numeric("compare", l.operand(), r.operand())+".v "+op+" 0)")
	}
	return of(types.Bool, "("+l.key()+" "+op+" "+r.key()+")")
}

// alike gives the constants of an IN list, where there are several, the type that they have in common with the left
// side: to a real they are reals.
func alike(l value, items []value) []value {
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

// maxCompared is how many constants DuckDB may compare every row with; longer lists are for it to join with.
const maxCompared = 100

// listed is a query that gives constants. Literals of one type are cast together, as DuckDB takes its time for each
// cast.
func listed(constants []value) string {
	lists := map[string][]string{} // by the type of the list; what is no literal is in its own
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

// membership prints IN when all items compare alike, and otherwise comparisons joined by OR.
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
		return truth("("+left+" IN ("+listed(right)+"))", not)
	}
	return truth("("+left+" IN ("+strings.Join(keys, ", ")+"))", not)
}

// Collation is what the shadow must know of a text's.
type Collation struct {
	Own              uint32 // the OID of a column's own; 0 for the database's
	Collated         bool   // it does not order by bytes
	Cased            bool   // its upper and lower case are not Unicode's
	Nondeterministic bool   // equal texts may look different
	Recoded          bool   // the primary's bytes of a text are not those of UTF-8
	Bytewise         bool   // each byte of it counts as a character, as in SQL_ASCII
	Mixed            bool   // two columns bring different ones, by which PostgreSQL refuses to compare
}

// with is the collation of what is made of two texts.
func (c Collation) with(o Collation) Collation {
	return Collation{Own: max(c.Own, o.Own), Collated: c.Collated || o.Collated, Cased: c.Cased || o.Cased,
		Nondeterministic: c.Nondeterministic || o.Nondeterministic, Recoded: c.Recoded || o.Recoded,
		Bytewise: c.Bytewise || o.Bytewise, Mixed: c.Mixed || o.Mixed || c.Own != o.Own && c.Own != 0 && o.Own != 0}
}

// oneCollation refuses texts of different collations, which PostgreSQL compares only where COLLATE says how.
func oneCollation(values ...value) {
	all := Collation{}
	for _, v := range values {
		if all = all.with(v.Collation); all.Mixed {
			refuse(v.at, "texts of different collations are not compared in the shadow")
		}
	}
}

// cased refuses text whose upper and lower case are not those of Unicode.
func cased(at int32, values ...value) {
	for _, v := range values {
		refuseIf(v.Cased, at, "upper and lower case of this collation are not supported by the shadow")
	}
}
