package duckdb

// extern void foreshadowTrim(void *info, void *input, void *output);
import "C"

import (
	"bytes"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// trims are functions of SQL that take spaces off a text. DuckDB's own take other blanks too, unless they are told the
// characters, of which they make a set for each row.
var trims = map[string]func(s []byte, cutset string) []byte{
	"trim_spaces": bytes.Trim, "ltrim_spaces": bytes.TrimLeft, "rtrim_spaces": bytes.TrimRight}

// registerTrims adds the trims to a file's SQL.
func (d *DB) registerTrims(c duck.Connection) error {
	for name, trim := range trims {
		if err := d.register(c, unary(name, duck.TypeVarchar, duck.TypeVarchar, C.foreshadowTrim, trim)); err != nil {
			return err
		}
	}
	return nil
}

// foreshadowTrim is what DuckDB calls for a chunk of strings.
//
//export foreshadowTrim
func foreshadowTrim(info, input, output unsafe.Pointer) {
	in, out, call := duck.DataChunk{Ptr: input}, duck.Vector{Ptr: output}, duck.FunctionInfo{Ptr: info}
	trim, _ := (*defined)(duck.ScalarFunctionGetExtraInfo(call)).number.Value().(func([]byte, string) []byte)
	n, from := int(duck.DataChunkGetSize(in)), duck.DataChunkGetVector(in, 0)
	values, null := unsafe.Slice((*stringT)(duck.VectorGetData(from)), n), nullsOf(n, from)
	setNulls(out, null)
	to := newOutput(out, n)
	defer to.close()
	for i := range values {
		if null[i/64]&(1<<(i%64)) == 0 {
			to.set(i, trim(values[i].bytes(), " "))
		}
	}
}
