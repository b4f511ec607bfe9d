package duckdb

import (
	"bytes"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// builtins returns the SQL functions that every database has.
func builtins() []scalar {
	return append(numericScalars(),
		scalar{name: "piece_of_chunk", result: duck.CreateLogicalType(duck.TypeBigInt), compute: pieceOfChunk, volatile: true},
		unary("trim_spaces", duck.TypeVarchar, duck.TypeVarchar, trim(bytes.Trim).compute),
		unary("ltrim_spaces", duck.TypeVarchar, duck.TypeVarchar, trim(bytes.TrimLeft).compute),
		unary("rtrim_spaces", duck.TypeVarchar, duck.TypeVarchar, trim(bytes.TrimRight).compute),
		unary("utc_timestamp", duck.TypeTimestampTZ, duck.TypeTimestamp, retype),
		unary("utc_timestamptz", duck.TypeTimestamp, duck.TypeTimestampTZ, retype))
}

// trim trims spaces only. DuckDB's functions also trim other whitespace, and are slow when given an explicit character set.
type trim func(s []byte, cutset string) []byte

func (t trim) compute(n int, in duck.DataChunk, out duck.Vector) error {
	from := duck.DataChunkGetVector(in, 0)
	values, null := unsafe.Slice((*stringT)(duck.VectorGetData(from)), n), nullsOf(n, from)
	setNulls(out, null)
	to := newOutput(out, n)
	defer to.close()
	for i := range values {
		if !isSet(null, i) {
			to.set(i, t(values[i].bytes(), " "))
		}
	}
	return nil
}

// retype casts between TIMESTAMP and TIMESTAMPTZ in UTC. Both types then hold the same number, but DuckDB's casts would
// consult its calendar for each row.
func retype(n int, in duck.DataChunk, to duck.Vector) error {
	from := duck.DataChunkGetVector(in, 0)
	copy(unsafe.Slice((*int64)(duck.VectorGetData(to)), n), unsafe.Slice((*int64)(duck.VectorGetData(from)), n))
	setNulls(to, nullsOf(n, from))
	return nil
}
