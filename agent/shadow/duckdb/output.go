package duckdb

import (
	"sync"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// output writes the strings that a function gives for a chunk of rows. A call into C for each would take longer than most
// functions do, so DuckDB copies many long ones as one string, into which their rows then point.
type output struct {
	vector  duck.Vector
	rows    []long
	waiting []int  // rows whose at is still a place in block
	block   []byte // their bytes
}

// outputs keeps their memory from one chunk to the next.
var outputs = sync.Pool{New: func() any { return new(output) }}

// newOutput begins to write the n rows of a vector, which has them after close.
func newOutput(v duck.Vector, n int) *output {
	o, _ := outputs.Get().(*output)
	o.vector, o.rows = v, unsafe.Slice((*long)(duck.VectorGetData(v)), n)
	return o
}

func (o *output) close() {
	o.flush()
	o.vector, o.rows = duck.Vector{}, nil
	outputs.Put(o)
}

// set gives a row a copy of a string.
func (o *output) set(i int, v []byte) {
	switch {
	case len(v) <= len(short{}.bytes):
		s := (*short)(unsafe.Pointer(&o.rows[i]))
		*s = short{size: uint32(len(v))}
		copy(s.bytes[:], v)
	case len(v) >= blockSize:
		duck.UnsafeVectorAssignStringElementLen(o.vector, duck.IdxT(i), v)
	default:
		if len(o.block)+len(v) > blockSize {
			o.flush()
		}
		o.rows[i] = long{size: uint32(len(v)), prefix: [4]byte(v), at: uintptr(len(o.block))}
		o.waiting, o.block = append(o.waiting, i), append(o.block, v...)
	}
}

// flush hands DuckDB the strings that wait.
func (o *output) flush() {
	if len(o.waiting) == 0 {
		return
	}
	first := &o.rows[o.waiting[0]]
	size := first.size
	duck.UnsafeVectorAssignStringElementLen(o.vector, duck.IdxT(o.waiting[0]), o.block)
	first.size = size
	for _, i := range o.waiting[1:] {
		o.rows[i].at += first.at
	}
	o.waiting, o.block = o.waiting[:0], o.block[:0]
}
