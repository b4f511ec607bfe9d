package duckdb

// extern void foreshadowScalar(void *info, void *input, void *output);
import "C"

import (
	"fmt"
	"runtime/cgo"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// scalar is an SQL function implemented in Go.
type scalar struct {
	name      string
	args      []duck.LogicalType
	result    duck.LogicalType
	compute   compute
	takesNull bool // otherwise a NULL argument may yield NULL without a call
	volatile  bool // never folded or shared between call sites
}

// compute writes the results for a chunk of n rows into a new vector. DuckDB calls it concurrently.
type compute func(n int, in duck.DataChunk, out duck.Vector) error

func unary(name string, arg, result duck.Type, do compute) scalar {
	return scalar{name: name, args: []duck.LogicalType{duck.CreateLogicalType(arg)}, result: duck.CreateLogicalType(result),
		compute: do}
}

// register registers an SQL function and destroys its types.
func (d *DB) register(c duck.Connection, s scalar) error {
	f := duck.CreateScalarFunction()
	defer duck.DestroyScalarFunction(&f)
	duck.ScalarFunctionSetName(f, s.name)
	for i := range s.args {
		duck.ScalarFunctionAddParameter(f, s.args[i])
		duck.DestroyLogicalType(&s.args[i])
	}
	duck.ScalarFunctionSetReturnType(f, s.result)
	duck.DestroyLogicalType(&s.result)
	if s.takesNull {
		duck.ScalarFunctionSetSpecialHandling(f)
	}
	if s.volatile {
		duck.ScalarFunctionSetVolatile(f)
	}
	duck.ScalarFunctionSetExtraInfo(f, d.hold(s.compute), nil)
	duck.ScalarFunctionSetFunction(f, C.foreshadowScalar)
	if duck.RegisterScalarFunction(c, f) != duck.StateSuccess {
		return fmt.Errorf("define function %s", s.name)
	}
	return nil
}

// foreshadowScalar is DuckDB's callback for a chunk of rows.
//
//export foreshadowScalar
func foreshadowScalar(info, input, output unsafe.Pointer) {
	call, in, out := duck.FunctionInfo{Ptr: info}, duck.DataChunk{Ptr: input}, duck.Vector{Ptr: output}
	do, _ := (*cgo.Handle)(duck.ScalarFunctionGetExtraInfo(call)).Value().(compute)
	renew(out)
	if err := do(int(duck.DataChunkGetSize(in)), in, out); err != nil {
		duck.ScalarFunctionSetError(call, err.Error())
	}
}

// renew makes a vector flat and empty. In DuckDB 1.5.6, a join on four inequalities passes the previous call's vector
// with a selection applied, and writing to it would crash the process.
func renew(v duck.Vector) {
	t := duck.VectorGetColumnType(v)
	defer duck.DestroyLogicalType(&t)
	flat := duck.CreateVector(t, duck.VectorSize())
	defer duck.DestroyVector(&flat)
	duck.VectorReferenceVector(v, flat)
}

// hold returns a handle of a Go function for DuckDB. C memory must not hold unpinned Go pointers.
func (d *DB) hold(do compute) unsafe.Pointer {
	held := new(cgo.NewHandle(do))
	d.mu.Lock()
	defer d.mu.Unlock()
	d.handles = append(d.handles, held)
	d.pins.Pin(held)
	return unsafe.Pointer(held)
}

// nullsOf returns a bitmap of the rows in which any of the vectors is NULL.
func nullsOf(n int, vectors ...duck.Vector) []uint64 {
	null := make([]uint64, (n+63)/64)
	for _, v := range vectors {
		if valid := duck.VectorGetValidity(v); valid != nil {
			for i, bits := range unsafe.Slice((*uint64)(valid), len(null)) {
				null[i] |= ^bits
			}
		}
	}
	return null
}

func setNulls(v duck.Vector, null []uint64) {
	duck.VectorEnsureValidityWritable(v)
	valid := unsafe.Slice((*uint64)(duck.VectorGetValidity(v)), len(null))
	for i := range valid {
		valid[i] = ^null[i]
	}
}

func isSet(bits []uint64, i int) bool { return bits[i/64]&(1<<(i%64)) != 0 }
