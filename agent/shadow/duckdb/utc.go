package duckdb

import (
	"errors"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// registerUTC registers utc_timestamp and utc_timestamptz, which cast between the two types in UTC. Both types then
// hold the same number, but DuckDB's casts would consult its calendar for each row.
func (d *DB) registerUTC(c duck.Connection) error {
	return errors.Join(d.register(c, unary("utc_timestamp", duck.TypeTimestampTZ, duck.TypeTimestamp, retype)),
		d.register(c, unary("utc_timestamptz", duck.TypeTimestamp, duck.TypeTimestampTZ, retype)))
}

func retype(n int, in duck.DataChunk, to duck.Vector) error {
	from := duck.DataChunkGetVector(in, 0)
	copy(unsafe.Slice((*int64)(duck.VectorGetData(to)), n), unsafe.Slice((*int64)(duck.VectorGetData(from)), n))
	setNulls(to, nullsOf(n, from))
	return nil
}
