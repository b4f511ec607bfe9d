package rewrite

import (
	"fmt"
	"strings"

	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// value is a translated expression: DuckDB's text with PostgreSQL's type. A numeric has a fixed precision and scale,
// or is dyn: a STRUCT(s INTEGER, v HUGEINT), because PostgreSQL's division chooses the scale of each result from its
// operands.
type value struct {
	sql  string
	oid  uint32
	p, s int
	dyn  bool
	// origin is a cheaper form of a dyn, or of an interval.
	origin origin
	// lit is the text of a constant whose type is not decided yet; null is an undecided NULL.
	lit  *string
	null bool
	// opaque values are kept as PostgreSQL's text: selected, counted and tested for NULL, and compared as equal says,
	// nothing else.
	opaque bool
	equal  Equality
	kept   bool // as text, although DuckDB has a type for it
	Collation
	konst   bool   // no column in it
	written string // the literal that sql was made of by a cast
	shifted bool   // arithmetic of integers with a constant
	stored  string // sql, if that names a table's own column and no outer join or set operation has added to its values
	barred  string // what keeps the column from being named
	read    *bool  // set when the column is named
	at      int32
	inlined int // of a query's column: the bytes of its expression, with those of the columns in it
}

// refusal carries an error out of the translator; Translate catches it and points it at a byte offset.
type refusal struct {
	err *sqlerr.Error
	at  int32
}

const detailRefused = "DuckDB's result might differ from PostgreSQL's."

// refuse ends the translation: the shadow does not answer this. It never returns a value, and has one so that it can
// stand where a function returns.
func refuse(at int32, format string, args ...any) value {
	panic(refusal{sqlerr.New(sqlerr.FeatureNotSupported, format, args...).WithDetail(detailRefused), at})
}

// refuseIf names a condition under which the translation ends.
func refuseIf(condition bool, at int32, format string, args ...any) {
	if condition {
		refuse(at, format, args...)
	}
}

// raise ends the translation with an error that PostgreSQL has, too.
func raise(code, message string) { panic(refusal{err: sqlerr.New(code, "%s", message)}) }

// isInt, isNumber and the like are the families that operators are chosen by.
func isInt(oid uint32) bool    { return oid == types.Int2 || oid == types.Int4 || oid == types.Int8 }
func isFloat(oid uint32) bool  { return oid == types.Float4 || oid == types.Float8 }
func isNumber(oid uint32) bool { return isInt(oid) || isFloat(oid) || oid == types.Numeric }
func isText(oid uint32) bool   { return oid == types.Text || oid == types.Varchar || oid == types.Name }
func isDateTime(oid uint32) bool {
	return oid == types.Date || oid == types.Timestamp || oid == types.TimestampTZ
}

// as is the value under another name, as that of a query's column.
func (v value) as(name string) value {
	if v.stored == v.sql {
		v.stored = name
	} else {
		v.stored = ""
	}
	v.sql = name
	return v
}

// undecided says that the context will give the type.
func (v value) undecided() bool { return v.lit != nil || v.null }

// decided is text where the context gave no type.
func (v value) decided() value {
	switch {
	case v.null:
		return value{oid: types.Text, sql: cast("NULL", "VARCHAR"), konst: true, at: v.at}
	case v.lit != nil:
		return value{oid: types.Text, sql: quoteLiteral(*v.lit), konst: true, at: v.at}
	}
	return v
}

// duck is the DuckDB type that holds the value inside a query.
func (v value) duck() string {
	switch {
	case v.dyn:
		return "STRUCT(s INTEGER, v HUGEINT)"
	case v.oid == types.Numeric:
		return decimal(v.p, v.s)
	}
	return types.Of(v.oid, -1).DuckDB
}

func (v value) typeName() string {
	if n := types.Of(v.oid, -1).Name; n != "" {
		return n
	}
	return fmt.Sprintf("type %d", v.oid)
}

// cast prints CAST(x AS t).
func cast(sql, duckType string) string { return "CAST(" + sql + " AS " + duckType + ")" }

// hidden is the same value, of which DuckDB's optimizer does not see what it is made of.
func hidden(sql string) string { return call("least", sql) }

// from makes v the cast of a literal to its type.
func (v value) from(literal string) value {
	v.written, v.sql = literal, cast(literal, v.duck())
	return v
}

// literal gives back what from took, or "" if v is anything else by now.
func (v value) literal() string {
	if v.sql != cast(v.written, v.duck()) {
		return ""
	}
	return v.written
}

// call prints f(args).
func call(f string, args ...string) string { return f + "(" + strings.Join(args, ", ") + ")" }

// of makes a value of a type without modifiers.
func of(oid uint32, sql string) value { return value{oid: oid, sql: sql} }

// truth is a condition, or its opposite.
func truth(sql string, not bool) value {
	if not {
		sql = "(NOT " + sql + ")"
	}
	return of(types.Bool, sql)
}

// fixed makes a numeric of known precision and scale.
func fixed(sql string, p, s int) value {
	return value{oid: types.Numeric, sql: sql, p: min(max(p, s, 1), 38), s: s}
}

// dynamic makes a numeric whose scale varies from row to row.
func dynamic(sql string) value { return value{oid: types.Numeric, sql: sql, dyn: true} }

func decimal(p, s int) string { return fmt.Sprintf("DECIMAL(%d,%d)", p, s) }

// fail prints an expression that raises an error for the user, of any type.
func fail(code, message string) string { return "error(" + quoteLiteral("FS"+code+":"+message) + ")" }

// trimmed is a character(n) without its padding, which only a few of its own operators see.
func (v value) trimmed() string { return call("rtrim_spaces", v.sql) }

// padded is a character(n) as text where PostgreSQL sees its padding, with which it is stored.
func padded(v value) value {
	if v.oid == types.BPChar && !v.opaque {
		v.oid = types.Text
	}
	return v
}

// key is what a value is ordered and compared by.
func (v value) key() string {
	switch {
	case v.dyn:
		return numeric("key", v.operand())
	case v.oid == types.BPChar:
		return v.trimmed()
	case v.equal == ByLowerCase:
		return call("lower", v.sql)
	case v.made().micros != "":
		return cast(v.made().micros, "HUGEINT")
	case v.oid == types.Interval:
		return let(v.sql, intervalKey)
	}
	return v.sql
}

// text is the literal text of an argument, for functions whose meaning hangs on it.
func (v value) text(what string) string {
	if v.lit != nil {
		return *v.lit
	}
	if !isText(v.oid) || !v.konst || !strings.HasPrefix(v.sql, "'") {
		refuse(v.at, "%s must be a constant in the shadow", what)
	}
	return strings.ReplaceAll(v.sql[1:len(v.sql)-1], "''", "'")
}
