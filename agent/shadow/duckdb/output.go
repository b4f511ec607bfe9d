package duckdb

import (
	"sync"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// output writes a function's string results for a chunk. A C call per string would cost more than most functions, so
// long strings are passed to DuckDB as one block, into which their rows then point.
type output struct {
	vector  duck.Vector
	rows    []long
	waiting []int  // rows whose at is still an offset in block
	block   []byte // their bytes
}

var outputs = sync.Pool{New: func() any { return new(output) }}

// newOutput returns an output for the n rows of a vector. The vector is complete after close.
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
