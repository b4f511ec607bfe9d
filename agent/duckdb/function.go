package duckdb

// extern void foreshadowFunction(void *info, void *input, void *output);
import "C"

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/cgo"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"

	"foreshadow/sql/result"
)

// Function computes one text of a function of SQL: from row i of its arguments, which it must not keep, appended to b,
// which is empty. nil is NULL. DuckDB calls it from several threads at once, and not again for equal constants.
type Function func(args []result.Column, i int, b []byte) ([]byte, error)

// parameterTypes are the types that arguments of a Function can have.
var parameterTypes = map[string]duck.Type{"UINTEGER": duck.TypeUInteger, "INTEGER": duck.TypeInteger,
	"UTINYINT": duck.TypeUTinyInt, "BLOB": duck.TypeBlob}

// defined is a function of ours as DuckDB holds it: a number, since its memory must not point into Go's.
type defined struct{ number cgo.Handle }

// definition is what the number of a Function stands for.
type definition struct {
	do   Function
	args []*decoder
	db   *DB
}

// Define adds a function to SQL, for all connections until the file is closed. It gives a VARCHAR, whose bytes must be
// UTF-8.
func (c *Conn) Define(name string, types []string, do Function) error {
	def := &definition{do: do, db: c.db}
	f := scalar{name: name, result: duck.CreateLogicalType(duck.TypeVarchar), call: C.foreshadowFunction, with: def,
		takesNull: true}
	for _, typ := range types {
		t := duck.CreateLogicalType(parameterTypes[typ])
		f.args, def.args = append(f.args, t), append(def.args, newDecoder(t))
	}
	return c.db.register(c.c, f)
}

// scalar is a function of SQL that is computed in Go.
type scalar struct {
	name      string
	args      []duck.LogicalType
	result    duck.LogicalType
	call      unsafe.Pointer // the exported function that DuckDB calls for a chunk of rows
	with      any            // what that finds in its call
	takesNull bool           // else a NULL among the arguments may give NULL without a call
	volatile  bool           // it is computed wherever it stands, and only there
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
	duck.ScalarFunctionSetExtraInfo(f, d.hold(s.with), nil)
	duck.ScalarFunctionSetFunction(f, s.call)
	if duck.RegisterScalarFunction(c, f) != duck.StateSuccess {
		return fmt.Errorf("define function %s", s.name)
	}
	return nil
}

// unary is a function of one argument.
func unary(name string, arg, result duck.Type, call unsafe.Pointer, with any) scalar {
	return scalar{name: name, args: []duck.LogicalType{duck.CreateLogicalType(arg)}, result: duck.CreateLogicalType(result),
		call: call, with: with}
}

// leastText is how many bytes the texts of a chunk of rows may always have together.
const leastText = 512 << 20

// LimitTexts sets how many bytes the texts that a Function gives for a chunk of rows may have together; 512 MB are always
// allowed. DuckDB does not count them as its memory.
func (d *DB) LimitTexts(bytes int64) { d.texts.Store(bytes) }

// errTooMuch has an SQLSTATE as errors of statements have.
var errTooMuch = errors.New("FS53200:out of memory: the rows that are read at a time have too many large values")

// functions are those that a file's SQL has, which DuckDB points to until it is closed.
type functions struct {
	all  []*defined
	pins runtime.Pinner
}

// hold gives what DuckDB has for a function of ours.
func (d *DB) hold(what any) unsafe.Pointer {
	held := &defined{cgo.NewHandle(what)}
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

// foreshadowFunction is what DuckDB calls for a chunk of rows.
//
//export foreshadowFunction
func foreshadowFunction(info, input, output unsafe.Pointer) {
	in, out, call := duck.DataChunk{Ptr: input}, duck.Vector{Ptr: output}, duck.FunctionInfo{Ptr: info}
	def, _ := (*defined)(duck.ScalarFunctionGetExtraInfo(call)).number.Value().(*definition)
	n := int(duck.DataChunkGetSize(in))
	args := make([]result.Column, len(def.args))
	for i, d := range def.args {
		d.column(duck.DataChunkGetVector(in, duck.IdxT(i)), n, &args[i])
	}
	duck.VectorEnsureValidityWritable(out)
	valid := unsafe.Slice((*uint64)(duck.VectorGetValidity(out)), (n+63)/64)
	to := newOutput(out, n)
	defer to.close()
	b, total, most := make([]byte, 0, 256), 0, max(leastText, int(def.db.texts.Load()))
	for i := range n {
		text, err := def.do(args, i, b[:0])
		if total += len(text); total > most && total > len(text) {
			err = errTooMuch
		}
		switch {
		case err != nil:
			duck.ScalarFunctionSetError(call, err.Error())
			return
		case text == nil:
			valid[i/64] &^= 1 << (i % 64)
		default:
			to.set(i, text)
			b = text
		}
	}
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
