package duckdb

// extern void foreshadowScalar(void *info, void *input, void *output);
import "C"

import (
	"fmt"
	"runtime"
	"runtime/cgo"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// scalar is a function of SQL that is computed in Go.
type scalar struct {
	name      string
	args      []duck.LogicalType
	result    duck.LogicalType
	compute   compute
	takesNull bool // else a NULL among the arguments may give NULL without a call
	volatile  bool // it is computed wherever it stands, and only there
}

// compute writes the results for a chunk of n rows into a new vector. DuckDB calls it from several threads at once.
type compute func(n int, in duck.DataChunk, out duck.Vector) error

// unary is a function of one argument.
func unary(name string, arg, result duck.Type, do compute) scalar {
	return scalar{name: name, args: []duck.LogicalType{duck.CreateLogicalType(arg)}, result: duck.CreateLogicalType(result),
		compute: do}
}

// register adds a function to a file's SQL, and destroys its types.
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

// foreshadowScalar is what DuckDB calls for a chunk of rows.
//
//export foreshadowScalar
func foreshadowScalar(info, input, output unsafe.Pointer) {
	call, in, out := duck.FunctionInfo{Ptr: info}, duck.DataChunk{Ptr: input}, duck.Vector{Ptr: output}
	do, _ := (*defined)(duck.ScalarFunctionGetExtraInfo(call)).number.Value().(compute)
	renew(out)
	if err := do(int(duck.DataChunkGetSize(in)), in, out); err != nil {
		duck.ScalarFunctionSetError(call, err.Error())
	}
}

// renew makes a vector flat and empty. A join of DuckDB 1.5.6 by four inequalities passes the one of the last call, of
// which it has selected some rows: to write there would end the process.
func renew(v duck.Vector) {
	t := duck.VectorGetColumnType(v)
	defer duck.DestroyLogicalType(&t)
	flat := duck.CreateVector(t, duck.VectorSize())
	defer duck.DestroyVector(&flat)
	duck.VectorReferenceVector(v, flat)
}

// defined is a function of ours as DuckDB holds it: a number, since its memory must not point into Go's.
type defined struct{ number cgo.Handle }

// functions are those that a file's SQL has, which DuckDB points to until it is closed.
type functions struct {
	all  []*defined
	pins runtime.Pinner
}

// hold gives what DuckDB has for a function of ours.
func (d *DB) hold(do compute) unsafe.Pointer {
	held := &defined{cgo.NewHandle(do)}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.defined.all = append(d.defined.all, held)
	d.defined.pins.Pin(held)
	return unsafe.Pointer(held)
}

func (f *functions) free() {
	for _, d := range f.all {
		d.number.Delete()
	}
	f.all = nil
	f.pins.Unpin()
}

// nullsOf has a bit for each of n rows, which is set where one of the vectors is NULL.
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

// setNulls makes those rows of a vector NULL whose bits are set, and no others.
func setNulls(v duck.Vector, null []uint64) {
	duck.VectorEnsureValidityWritable(v)
	valid := unsafe.Slice((*uint64)(duck.VectorGetValidity(v)), len(null))
	for i := range valid {
		valid[i] = ^null[i]
	}
}

// isSet says whether a row's bit is set.
func isSet(bits []uint64, i int) bool { return bits[i/64]&(1<<(i%64)) != 0 }
