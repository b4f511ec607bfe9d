package duckdb

import (
	"bytes"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// trims are SQL functions that trim spaces only. DuckDB's functions also trim other whitespace, and are slow when given
// an explicit character set.
var trims = map[string]trim{"trim_spaces": bytes.Trim, "ltrim_spaces": bytes.TrimLeft, "rtrim_spaces": bytes.TrimRight}

type trim func(s []byte, cutset string) []byte

func (d *DB) registerTrims(c duck.Connection) error {
	for name, t := range trims {
		if err := d.register(c, unary(name, duck.TypeVarchar, duck.TypeVarchar, t.compute)); err != nil {
			return err
		}
	}
	return nil
}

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
