package recorder

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"foreshadow/sql/lexer"
	"foreshadow/sql/types"
)

// typeOIDs lists the type names that are recognized before a constant and in PREPARE.
var typeOIDs = map[string]uint32{
	"smallint": types.Int2, "int": types.Int4, "integer": types.Int4, "bigint": types.Int8, "numeric": types.Numeric,
	"int2": types.Int2, "int4": types.Int4, "int8": types.Int8, "bool": types.Bool, "boolean": types.Bool,
	"text": types.Text, "varchar": types.Varchar, "bytea": types.Bytea, "uuid": types.UUID, "inet": pgtype.InetOID,
	"json": types.JSON, "jsonb": types.JSONB, "date": types.Date, "time": types.Time, "interval": types.Interval,
	"timestamp": types.Timestamp, "timestamp without time zone": types.Timestamp,
	"timestamptz": types.TimestampTZ, "timestamp with time zone": types.TimestampTZ,
}

var builtinTypes = pgtype.NewMap()

// typeName returns the name of a built-in type, or "".
func typeName(oid uint32) string {
	builtin, ok := builtinTypes.TypeForOID(oid)
	if !ok || oid == types.Unknown {
		return ""
	}

	if array, isArray := builtin.Codec.(*pgtype.ArrayCodec); isArray {
		return typeName(array.ElementType.OID) + "[]"
	}
	if name := types.Of(oid, -1).Name; name != "" {
		return name
	}
	return builtin.Name
}

// constantType returns the type that the server gives to a constant. That of a string depends on its context.
func constantType(constant lexer.Token) string {
	if isAny(constant, "true", "false") {
		return "boolean"
	}
	if constant.Kind != lexer.Numeral {
		return ""
	}

	number, err := strconv.ParseInt(constant.Value, 10, 64)
	switch {
	case err != nil:
		return "numeric"
	case number > math.MaxInt32:
		return "bigint"
	}
	return "integer"
}

var numberTypes = []string{"smallint", "integer", "bigint", "numeric"}

// widerType chooses one of two types, whatever their order. Some drivers declare the smallest type that fits a value.
func widerType(a, b string) string {
	rank := func(name string) int { return slices.Index(numberTypes, strings.TrimSuffix(name, "[]")) }
	if rank(a) > rank(b) || rank(a) == rank(b) && a > b {
		return a
	}
	return b
}
