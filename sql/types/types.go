// Package types maps PostgreSQL's types to batch kinds and DuckDB types. Storage, translation and encoding all use this
// table.
package types

import "foreshadow/sql/result"

// OIDs of built-in types.
const (
	Bool        = 16
	Bytea       = 17
	Name        = 19
	Int8        = 20
	Int2        = 21
	Int4        = 23
	Text        = 25
	OID         = 26
	JSON        = 114
	XML         = 142
	Float4      = 700
	Float8      = 701
	Unknown     = 705
	Money       = 790
	TextArray   = 1009
	BPChar      = 1042
	Varchar     = 1043
	Date        = 1082
	Time        = 1083
	Timestamp   = 1114
	TimestampTZ = 1184
	Interval    = 1186
	Numeric     = 1700
	RegClass    = 2205
	Record      = 2249
	UUID        = 2950
	LSN         = 3220
	JSONB       = 3802
)

// Type maps a PostgreSQL type to its batch kind and DuckDB type. Exact means that DuckDB computes with it as PostgreSQL
// does. Other types are stored as text and only passed through.
type Type struct {
	OID    uint32
	Name   string
	Size   int16
	Kind   result.Kind
	DuckDB string
	Exact  bool
}

var table = map[uint32]Type{
	Bool:        {Bool, "boolean", 1, result.Bool, "BOOLEAN", true},
	Bytea:       {Bytea, "bytea", -1, result.Bytea, "BLOB", true},
	Name:        {Name, "name", 64, result.Text, "VARCHAR", true},
	Int8:        {Int8, "bigint", 8, result.Int, "BIGINT", true},
	Int2:        {Int2, "smallint", 2, result.Int, "SMALLINT", true},
	Int4:        {Int4, "integer", 4, result.Int, "INTEGER", true},
	Text:        {Text, "text", -1, result.Text, "VARCHAR", true},
	OID:         {OID, "oid", 4, result.Int, "UINTEGER", true},
	JSON:        {JSON, "json", -1, result.Text, "VARCHAR", false},
	Float4:      {Float4, "real", 4, result.Float, "FLOAT", true},
	Float8:      {Float8, "double precision", 8, result.Float, "DOUBLE", true},
	Unknown:     {Unknown, "unknown", -2, result.Text, "VARCHAR", true},
	BPChar:      {BPChar, "character", -1, result.Text, "VARCHAR", false},
	Varchar:     {Varchar, "character varying", -1, result.Text, "VARCHAR", true},
	Date:        {Date, "date", 4, result.Date, "DATE", true},
	Time:        {Time, "time without time zone", 8, result.Time, "TIME", true},
	Timestamp:   {Timestamp, "timestamp without time zone", 8, result.Timestamp, "TIMESTAMP", true},
	TimestampTZ: {TimestampTZ, "timestamp with time zone", 8, result.Timestamp, "TIMESTAMPTZ", true},
	Interval:    {Interval, "interval", 16, result.Interval, "INTERVAL", true},
	UUID:        {UUID, "uuid", 16, result.UUID, "UUID", true},
	LSN:         {LSN, "pg_lsn", 8, result.Int, "UBIGINT", true},
	JSONB:       {JSONB, "jsonb", -1, result.Text, "VARCHAR", false},
}

// Of looks up a type. A numeric with a precision of at most 38 becomes a DECIMAL. Other numerics and unlisted types are
// stored as text.
func Of(oid uint32, typmod int32) Type {
	if oid == Numeric {
		return numeric(typmod)
	}
	if t, ok := table[oid]; ok {
		return t
	}
	return Type{OID: oid, Size: -1, Kind: result.Text, DuckDB: "VARCHAR"}
}

func numeric(typmod int32) Type {
	t := Type{OID: Numeric, Name: "numeric", Size: -1, Kind: result.Text, DuckDB: "VARCHAR"}
	if p, s, ok := Precision(typmod); ok && p <= 38 && s >= 0 && s <= p {
		t.Kind, t.DuckDB, t.Exact = result.Decimal, decimal(p, s), true
	}
	return t
}

// FirstUnstableOID is the lowest type OID that can differ between servers.
const FirstUnstableOID = 10000

// Class is equal for types whose stored values can be read as each other's.
type Class [2]int32

// ClassOf returns the class of a type. All types that are not built in have one class.
func ClassOf(oid uint32, typmod int32) Class {
	switch oid {
	case Numeric, BPChar:
		return Class{int32(oid), typmod}
	case Varchar:
		return Class{Text}
	}
	return Class{int32(min(oid, FirstUnstableOID))}
}
