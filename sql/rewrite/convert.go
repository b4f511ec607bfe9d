package rewrite

import (
	"cmp"
	"fmt"
	"slices"

	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/types"
)

// converter casts values to the types in which PostgreSQL computes, compares and returns them.
type converter struct {
	in        *Input
	constants *constants
	collation Collation // the database default
	numerics  numerics
	work      int // see spend
}

// as applies an implicit cast: it types literals, widens numbers, and promotes dates to timestamps.
func (c *converter) as(v value, oid uint32) value {
	switch {
	case v.null:
		out := c.literal(oid, nil, v.at)
		out.opaque = false
		return out
	case v.lit != nil:
		return c.read(v, oid)
	case v.oid == oid:
		return v
	case isText(v.oid) && isText(oid):
		v.oid = oid
		return v
	case isNumber(v.oid) && isNumber(oid) && wider(v.oid, oid) == oid, isDateTime(v.oid) && isDateTime(oid),
		isInt(v.oid) && oid == types.OID, v.oid == types.OID && oid == types.Int8:
		return c.explicit(v, oid)
	}
	return refuse(v.at, "type %s cannot be used as %s in the shadow", v.typeName(), types.Of(oid, -1).Name)
}

// read gives a literal its type. The mirror parses literals that need PostgreSQL's input function.
func (c *converter) read(v value, oid uint32) value {
	made := c.in.Types[oid]
	switch {
	case oid == types.Name && len(*v.lit) > types.MaxName: // PostgreSQL truncates it
	case isText(oid), oid == types.BPChar:
		return value{oid: oid, sql: quote.Standard(*v.lit), konst: true, at: v.at}
	case types.Of(oid, -1).Name != "":
	case made.Equal == ByPostgres:
		refuse(v.at, "literals of this type are read by PostgreSQL alone")
	default: // stored as text: normalize the literal with the input function
		text := v.lit
		if made.Equal == ByText && !made.Enum {
			text = cmp.Or(c.coerced(*v.lit, oid), text)
		}
		return value{oid: oid, sql: quote.Standard(*text), konst: true, at: v.at, opaque: true, equal: made.Equal}
	}
	return c.literal(oid, c.coerced(*v.lit, oid), v.at)
}

// coerced has the mirror parse a literal as a type.
func (c *converter) coerced(lit string, oid uint32) *string {
	name := types.Of(oid, -1).Name
	switch made, ok := c.in.Types[oid]; {
	case ok:
		return c.constants.add("pg_catalog.concat(CAST("+quote.Literal(lit)+" AS "+made.Name+"))", types.Text)
	case oid == types.Name:
		name = "pg_catalog.name"
	case oid == types.Unknown:
		name = "pg_catalog.text"
	}
	return c.constants.add("CAST("+quote.Literal(lit)+" AS "+name+")", oid)
}

// explicit casts between the exact types, with PostgreSQL's rounding and errors.
func (c *converter) explicit(v value, oid uint32) value {
	out := value{oid: oid, konst: v.konst, at: v.at}
	duck := types.Of(oid, -1).DuckDB
	switch {
	case v.untyped():
		return c.as(v, oid)
	case v.oid == oid:
		return v
	case isNumber(v.oid) && isNumber(oid):
		return toNumber(v, oid)
	case isInt(oid) && v.oid == types.OID, oid == types.OID && isInt(v.oid), oid == types.Int4 && v.oid == types.Bool:
		out.sql = cast(v.sql, duck)
	case oid == types.Bool && v.oid == types.Int4:
		out.sql = "(" + v.sql + " <> 0)"
	case isText(oid):
		out.sql = c.text(v)
	case isInt(oid) && isText(v.oid):
		out.sql = fmt.Sprintf("CASE WHEN regexp_full_match(%[1]s, '\\s*[-+]?[0-9]+\\s*') "+
			"THEN CAST(trim(%[1]s, E' \\t\\n\\r\\f\\x0B') AS %[2]s) WHEN %[1]s IS NOT NULL "+
			"THEN error('FS22P02:invalid input syntax for type %[3]s: \"' || %[1]s || '\"') END",
			v.sql, duck, types.Of(oid, -1).Name)
	case isDateTime(oid) && isDateTime(v.oid),
		oid == types.Time && (v.oid == types.Timestamp || v.oid == types.TimestampTZ):
		if v.oid == types.TimestampTZ || oid == types.TimestampTZ {
			c.checkZone("", v.at)
		}
		// Cast through timestamp: DuckDB 1.5.6 would treat a date column's minimum and maximum as UTC midnights and
		// wrongly skip rows.
		switch {
		case v.oid == types.TimestampTZ:
			out.sql = cast(c.local(v.sql), duck)
		case oid == types.TimestampTZ:
			out.sql = c.instant(cast(v.sql, "TIMESTAMP"))
		default:
			out.sql = cast(v.sql, duck)
		}
	case isText(v.oid) && oid == types.Numeric:
		number := parsed(v.sql, oid, "CASE WHEN regexp_full_match(x, '[-+]?"+numeral+"') AND strlen(x) <= 36 THEN x "+
			"WHEN regexp_full_match(lower(x), '[-+]?("+numeral+"(e[-+]?[0-9]+)?|inf(inity)?)|nan|[-+]?[0-9][0-9a-fx_.]*') THEN "+
			fail("0A000", "this text as a number is not supported by the shadow"))
		return parseNumericText(value{oid: oid, sql: number, opaque: true, konst: v.konst, at: v.at})
	case isText(v.oid) && isFloat(oid):
		out.sql = parsed(v.sql, oid, "CASE WHEN regexp_full_match(lower(x), '[-+]?"+numeral+"(e[-+]?[0-9]+)?') "+
			"AND isfinite("+cast("x", duck)+") THEN "+cast("x", duck)+
			" WHEN regexp_full_match(lower(x), '[-+]?([0-9].*|inf(inity)?)|nan') THEN "+
			fail("0A000", "this text as a number is not supported by the shadow"))
	case isText(v.oid) && oid == types.Bool:
		out.sql = parsed(v.sql, oid, "CASE WHEN lower(x) IN ('true', 'tru', 'tr', 't', 'yes', 'ye', 'y', 'on', '1') THEN TRUE "+
			"WHEN lower(x) IN ('false', 'fals', 'fal', 'fa', 'f', 'no', 'n', 'off', 'of', '0') THEN FALSE")
	default:
		refuse(v.at, "casts from %s to %s are not supported by the shadow", v.typeName(), types.Of(oid, -1).Name)
	}
	return out
}

const numeral = "([0-9]+[.]?[0-9]*|[.][0-9]+)"

// parsed converts text to another type. cases is a CASE without END over x, the trimmed text. Unmatched input raises
// PostgreSQL's syntax error.
func parsed(text string, oid uint32, cases string) string {
	return let(text, "CASE WHEN x IS NOT NULL THEN coalesce("+let("trim(x, E' \\t\\n\\r\\f\\x0B')", cases+" END")+
		", error('FS22P02:invalid input syntax for type "+types.Of(oid, -1).Name+": \"' || x || '\"')) END")
}

// text prints a value as PostgreSQL's output function does.
func (c *converter) text(v value) string {
	switch {
	case isText(v.oid):
		return v.sql
	case v.oid == types.BPChar && !v.opaque:
		return v.trimmed()
	case v.oid == types.Numeric && !v.opaque:
		return numericText(v)
	case isInt(v.oid), v.oid == types.Numeric, v.oid == types.Bool, v.oid == types.UUID, v.oid == types.OID:
		return cast(v.sql, "VARCHAR")
	case isDateTime(v.oid) && c.in.ISODates:
		local := c.explicit(v, types.Timestamp).sql
		odd := "date_part('year', " + local + ") < 1"
		if v.oid == types.TimestampTZ { // historical offsets can include seconds
			odd += " OR (epoch_us(" + local + ") - epoch_us(" + v.sql + ")) % 60000000 <> 0"
		}
		return "CASE WHEN " + odd + " THEN " +
			fail("0A000", "timestamps so far in the past are not supported as text by the shadow") +
			" ELSE " + cast(v.sql, "VARCHAR") + " END"
	}
	return refuse(v.at, "casts from %s to text are not supported by the shadow", v.typeName()).sql
}

// textual returns a value as a function's text argument.
func (c *converter) textual(v value) string {
	c.checkCharacters(v.at)
	v = v.orText()
	if v.opaque || !isText(v.oid) && v.oid != types.BPChar {
		refuse(v.at, "type %s cannot be used as text in the shadow", v.typeName())
	}
	return c.text(v)
}

// checkCharacters rejects character-based operations if the primary treats each byte as a character.
func (c *converter) checkCharacters(at int32) {
	refuseIf(c.collation.Bytewise, at, "the primary's characters are bytes, which the shadow does not count")
}

// checkZone rejects operations in a time zone ("" is the session's) whose rules differ in DuckDB.
func (c *converter) checkZone(zone string, at int32) {
	refuseIf(c.in.Alike != nil && !c.in.Alike(zone), at, "this time zone has different rules in the shadow")
}

// column returns the value of a relation's column.
func (c *converter) column(of Column, ref string) value {
	exact := types.Of(of.OID, of.TypMod).Exact || of.OID == types.BPChar && of.TypMod > 0 // padded, so equal values have equal texts
	v := value{oid: of.OID, sql: ref, opaque: !exact || of.Kept || of.Nondeterministic, kept: of.Kept,
		Collation: of.Collation}
	if !of.Nondeterministic {
		v.equal = c.in.Types[of.OID].Equal
	}
	if of.OID == types.Numeric && !v.opaque {
		v.p, v.s, _ = types.Precision(of.TypMod)
	}
	switch {
	case of.Generated:
		v.barred = "is generated and is not captured"
	case of.Kept && !c.in.Fallback:
		v.barred = "holds a value that the shadow does not compute with"
	}
	return v
}

// outermost casts the result columns to the DuckDB types that represent fields, or the inferred types if fields is nil.
func (c *converter) outermost(rel *table, fields []result.Field) string {
	if fields == nil {
		for _, col := range rel.decided().cols {
			fields = append(fields, result.Field{Name: col.name, TypeOID: col.oid, TypMod: -1})
		}
	}
	unsupportedIf(len(fields) == 0 || len(rel.cols) != len(fields), 0, "a statement without columns")
	items := numbered(len(fields), func(i int) string {
		v, f := rel.cols[i].value, fields[i]
		binary := i < len(c.in.Formats) && c.in.Formats[i] == 1 // binary output ignores settings
		if v.opaque && !v.kept && !binary && !c.in.Fallback && c.styled(v.oid) {
			refuse(0, "column \"%s\" is kept as text, which another DateStyle, TimeZone, lc_monetary or format of output "+
				"would change", f.Name)
		}
		return c.castToField(v, f)
	})
	return "SELECT " + items + " FROM (" + rel.sql + ") AS " + rel.alias
}

// castToField checks the inferred type against PostgreSQL's, and casts to its DuckDB representation.
func (c *converter) castToField(v value, f result.Field) string {
	ty := types.Of(f.TypeOID, f.TypMod)
	if v.oid != f.TypeOID && !(isText(f.TypeOID) && (isText(v.oid) || v.untyped())) {
		refuse(0, "column \"%s\" has a type that the shadow cannot compute", f.Name)
	}
	if v.dyn && ty.Kind == result.Decimal {
		_, s, _ := types.Precision(f.TypMod)
		v = round(v, s, false)
	}
	switch {
	case v.kept:
		return v.sql
	case v.dyn, v.oid == types.Numeric && ty.Kind != result.Decimal && !v.opaque:
		return c.text(v)
	case isDateTime(v.oid) && !v.opaque: // PostgreSQL's date range starts later than DuckDB's
		what := map[bool]string{true: "date", false: "timestamp"}[v.oid == types.Date]
		zone := map[bool]string{true: " 00:00:00+00"}[v.oid == types.TimestampTZ]
		return fmt.Sprintf("CASE WHEN %[1]s < '4714-11-24 (BC)%[4]s' AND isfinite(%[1]s) THEN %[2]s ELSE %[3]s END", v.sql,
			cast(fail("22008", what+" out of range"), ty.DuckDB), cast(v.sql, ty.DuckDB), zone)
	}
	return cast(v.sql, ty.DuckDB)
}

// common returns the common type of several values.
func (c *converter) common(values []value) value {
	out := values[0]
	for _, v := range values[1:] {
		if !out.untyped() || !v.untyped() {
			out, _ = c.unify(out, v, v.at)
		}
	}
	return out
}

// settled returns the common type of values, or text if all are untyped.
func (c *converter) settled(values []value) value {
	v := c.common(values)
	// DuckDB treats the constants 1 month and 30 days as identical.
	if v.oid == types.Interval && slices.ContainsFunc(values, func(v value) bool { return v.konst && !v.null }) {
		unsupported(v.at, "a choice of constant intervals")
	}
	v = v.orText()
	v.konst = false
	return v
}

// castLike casts a value to another's type and representation.
func (c *converter) castLike(v, to value) string {
	switch {
	case to.untyped():
		return v.sql
	case to.opaque && v.null:
		return cast("NULL", "VARCHAR")
	}
	v = c.as(v, to.oid)
	switch {
	case to.oid != types.Numeric || to.opaque:
		return v.sql
	case to.dyn:
		return varying(v).sql
	}
	return cast(v.sql, to.duck())
}

func (c *converter) castAllLike(values []value, to value) []string {
	out := make([]string, len(values))
	for i, v := range values {
		out[i] = c.castLike(v, to)
	}
	return out
}

// unify casts two values to PostgreSQL's common type for UNION, CASE, COALESCE and similar constructs.
func (c *converter) unify(l, r value, at int32) (value, value) {
	if l.untyped() && r.untyped() {
		return l.orText(), r.orText()
	}
	oid := c.commonType(l, r, at)
	if l.opaque != r.opaque && !l.null && !r.null {
		l, r = parseNumericText(l), parseNumericText(r)
	}

	opaque := l.opaque || r.opaque
	if opaque && (l.lit != nil || r.lit != nil) && max(l.equal, r.equal) == ByPostgres {
		refuse(at, "values of this type cannot be computed with in the shadow")
	}
	if opaque && oid == types.Numeric {
		text := value{oid: oid, sql: cast("NULL", "VARCHAR"), opaque: true}
		switch {
		case !l.opaque && !l.null || !r.opaque && !r.null:
			refuse(at, "numerics without a precision cannot be computed with in the shadow")
		case l.null:
			return text, r
		case r.null:
			return l, text
		}
		return l, r
	}

	lnull, rnull := l.null, r.null
	l, r = c.as(l, oid), c.as(r, oid)
	equal := min(l.equal, r.equal)
	l.opaque, r.opaque, l.equal, r.equal = opaque, opaque, equal, equal
	l.Collation = l.with(r.Collation)
	switch {
	case oid != types.Numeric:
		return l, r
	case lnull && !r.dyn:
		return inDecimal("NULL", r.p, r.s), r
	case rnull && !l.dyn:
		return l, inDecimal("NULL", l.p, l.s)
	case !l.dyn && !r.dyn && (l.s == r.s || c.constants.pending()):
		return sameDecimal(l, r)
	}
	return varying(l), varying(r) // a DECIMAL has one scale
}

// commonType returns PostgreSQL's common type of two values, at least one of which is typed.
func (c *converter) commonType(l, r value, at int32) uint32 {
	oid := l.oid
	switch {
	case l.untyped():
		oid = r.oid
	case r.untyped(), l.oid == r.oid:
	case isNumber(l.oid) && isNumber(r.oid):
		oid = wider(l.oid, r.oid)
	case isText(l.oid) && isText(r.oid):
		oid = types.Text
		if l.oid != types.Text && r.oid != types.Text {
			oid = types.Varchar
		}
	case isDateTime(l.oid) && isDateTime(r.oid):
		oid = laterDateTime(l.oid, r.oid)
	default:
		refuse(at, "types %s and %s cannot be matched by the shadow", l.typeName(), r.typeName())
	}
	if oid == types.BPChar {
		refuse(at, "values of type character that may be padded differently are not supported by the shadow")
	}
	return oid
}

func laterDateTime(a, b uint32) uint32 {
	if a == types.TimestampTZ || b == types.TimestampTZ {
		return types.TimestampTZ
	}
	return types.Timestamp
}
