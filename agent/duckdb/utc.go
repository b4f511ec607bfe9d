package duckdb

// extern void foreshadowRetype(void *info, void *input, void *output);
import "C"

import (
	"fmt"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// registerUTC adds the functions utc_timestamp and utc_timestamptz to a file's SQL, which are the casts between the two types
// in UTC. There both hold the same number; DuckDB's casts would ask its calendar for each row, a hundred times as slowly.
func registerUTC(c duck.Connection) error {
	local, instant := duck.CreateLogicalType(duck.TypeTimestamp), duck.CreateLogicalType(duck.TypeTimestampTZ)
	defer duck.DestroyLogicalType(&local)
	defer duck.DestroyLogicalType(&instant)
	for name, types := range map[string][2]duck.LogicalType{"utc_timestamp": {instant, local}, "utc_timestamptz": {local, instant}} {
		f := duck.CreateScalarFunction()
		duck.ScalarFunctionSetName(f, name)
		duck.ScalarFunctionAddParameter(f, types[0])
		duck.ScalarFunctionSetReturnType(f, types[1])
		duck.ScalarFunctionSetFunction(f, C.foreshadowRetype)
		state := duck.RegisterScalarFunction(c, f)
		if duck.DestroyScalarFunction(&f); state != duck.StateSuccess {
			return fmt.Errorf("define function %s", name)
		}
	}
	return nil
}

// foreshadowRetype is what DuckDB calls for a chunk of rows.
//
//export foreshadowRetype
func foreshadowRetype(_, input, output unsafe.Pointer) {
	in, to := duck.DataChunk{Ptr: input}, duck.Vector{Ptr: output}
	n, from := int(duck.DataChunkGetSize(in)), duck.DataChunkGetVector(in, 0)
	copy(unsafe.Slice((*int64)(duck.VectorGetData(to)), n), unsafe.Slice((*int64)(duck.VectorGetData(from)), n))
	setNulls(to, nullsOf(n, from))
}
