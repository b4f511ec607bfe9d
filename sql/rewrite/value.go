package rewrite

import (
	"cmp"
	"fmt"
	"strings"

	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// value is a translated expression: DuckDB SQL with a PostgreSQL type. A numeric either has a fixed precision and scale
// or is dyn, a STRUCT(s INTEGER, v HUGEINT), because PostgreSQL's division derives each result's scale from its
// operands.
type value struct {
	sql  string
	oid  uint32
	p, s int
	dyn  bool
	// origin is a cheaper form of a dyn numeric or an interval.
	origin origin
	// lit is the text of an untyped literal; null marks an untyped NULL.
	lit  *string
	null bool
	// opaque values are stored as PostgreSQL's text. They can only be selected, counted, tested for NULL, and compared
	// according to equal.
	opaque bool
	equal  Equality
	kept   bool // stored as text although DuckDB has a matching type
	Collation
	konst   bool   // references no column
	written string // the literal that sql casts
	shifted bool   // integer arithmetic with a constant
	stored  string // equals sql for a table column unaffected by outer joins or set operations
	barred  string // why the column cannot be referenced
	read    *bool  // set when the column is referenced
	at      int32
	inlined int // size of a subquery column's fully inlined expression
}

// refusal is the panic value that aborts a translation. Translate recovers it. at is a byte offset.
type refusal struct {
	err *sqlerr.Error
	at  int32
}

const detailRefused = "DuckDB's result might differ from PostgreSQL's."

// refuse aborts the translation as unsupported. It has a result type only so that it can be used in return statements.
func refuse(at int32, format string, args ...any) value {
	panic(refusal{sqlerr.New(sqlerr.FeatureNotSupported, format, args...).WithDetail(detailRefused), at})
}

func refuseIf(condition bool, at int32, format string, args ...any) {
	if condition {
		refuse(at, format, args...)
	}
}

// unsupported is refuse for the most common message. subject is a format that yields a noun in the singular.
func unsupported(at int32, subject string, args ...any) value {
	return refuse(at, subject+" is not supported by the shadow", args...)
}

func unsupportedIf(condition bool, at int32, subject string, args ...any) {
	if condition {
		unsupported(at, subject, args...)
	}
}

// raise aborts the translation with an error that PostgreSQL would raise too.
func raise(code, message string) { panic(refusal{err: sqlerr.New(code, "%s", message)}) }

func isInt(oid uint32) bool    { return oid == types.Int2 || oid == types.Int4 || oid == types.Int8 }
func isFloat(oid uint32) bool  { return oid == types.Float4 || oid == types.Float8 }
func isNumber(oid uint32) bool { return isInt(oid) || isFloat(oid) || oid == types.Numeric }
func isText(oid uint32) bool   { return oid == types.Text || oid == types.Varchar || oid == types.Name }
func isDateTime(oid uint32) bool {
	return oid == types.Date || oid == types.Timestamp || oid == types.TimestampTZ
}

// as returns the value under another SQL name, such as a subquery's column.
func (v value) as(name string) value {
	if v.stored == v.sql {
		v.stored = name
	} else {
		v.stored = ""
	}
	v.sql = name
	return v
}

// untyped reports whether the value takes its type from the context.
func (v value) untyped() bool { return v.lit != nil || v.null }

// orText gives an untyped value type text.
func (v value) orText() value {
	switch {
	case v.null:
		return value{oid: types.Text, sql: cast("NULL", "VARCHAR"), konst: true, at: v.at}
	case v.lit != nil:
		return value{oid: types.Text, sql: quote.Standard(*v.lit), konst: true, at: v.at}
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
	return cmp.Or(types.Of(v.oid, -1).Name, fmt.Sprintf("type %d", v.oid))
}

func cast(sql, duckType string) string { return "CAST(" + sql + " AS " + duckType + ")" }

// hideFromOptimizer wraps an expression so that DuckDB's optimizer cannot see into it.
func hideFromOptimizer(sql string) string { return call("least", sql) }

// from makes v the cast of a literal to its type.
func (v value) from(literal string) value {
	v.written, v.sql = literal, cast(literal, v.duck())
	return v
}

// literal returns the argument of from, or "" if v has changed since.
func (v value) literal() string {
	if v.sql != cast(v.written, v.duck()) {
		return ""
	}
	return v.written
}

func call(f string, args ...string) string { return f + "(" + strings.Join(args, ", ") + ")" }

// of returns a value of a type without modifiers.
func of(oid uint32, sql string) value { return value{oid: oid, sql: sql} }

// truth returns a condition, negated if not is set.
func truth(sql string, not bool) value {
	if not {
		sql = "(NOT " + sql + ")"
	}
	return of(types.Bool, sql)
}

// fixed returns a numeric of known precision and scale.
func fixed(sql string, p, s int) value {
	return value{oid: types.Numeric, sql: sql, p: min(max(p, s, 1), 38), s: s}
}

// dynamic returns a numeric whose scale varies by row.
func dynamic(sql string) value { return value{oid: types.Numeric, sql: sql, dyn: true} }

func decimal(p, s int) string { return fmt.Sprintf("DECIMAL(%d,%d)", p, s) }

// fail prints an expression, usable as any type, that raises an error with a SQLSTATE.
func fail(code, message string) string { return "error(" + quote.Standard("FS"+code+":"+message) + ")" }

// trimmed strips the padding of a character(n), which most operators ignore.
func (v value) trimmed() string { return call("rtrim_spaces", v.sql) }

// padded treats a character(n) as text including its stored padding.
func padded(v value) value {
	if v.oid == types.BPChar && !v.opaque {
		v.oid = types.Text
	}
	return v
}

// key returns the expression by which a value is ordered and compared.
func (v value) key() string {
	switch {
	case v.dyn:
		return guarded(numeric("key", v.operand()))
	case v.oid == types.BPChar:
		return v.trimmed()
	case v.equal == ByLowerCase:
		return call("lower", v.sql)
	case v.validOrigin().micros != "":
		return cast(v.validOrigin().micros, "HUGEINT")
	case v.oid == types.Interval:
		return let(v.sql, intervalKey)
	}
	return v.sql
}

// text returns the text of an argument that must be a string constant.
func (v value) text(what string) string {
	if v.lit != nil {
		return *v.lit
	}
	if !isText(v.oid) || !v.konst || !strings.HasPrefix(v.sql, "'") {
		refuse(v.at, "%s must be a constant in the shadow", what)
	}
	return strings.ReplaceAll(v.sql[1:len(v.sql)-1], "''", "'")
}
