package duckdb

import (
	duck "github.com/duckdb/duckdb-go-bindings"
	"runtime"
	"sync"
	"unsafe"
)

// short is DuckDB's inline string of at most 12 bytes, padded with zeros.
type short struct {
	size  uint32
	bytes [12]byte
}

// long is DuckDB's out-of-line string. at is a uintptr because the garbage collector must not scan DuckDB's memory.
type long struct {
	size   uint32
	prefix [4]byte
	at     uintptr
}

// blockSize is the initial buffer size of longs, and keptBlock the largest that is reused. keptBlock exceeds the flush
// threshold maxWaiting, so that one block suffices for all but the largest rows.
const (
	blockSize  = 64 << 10
	keptBlock  = 2 << 20
	maxWaiting = keptBlock * 3 / 4
)

// longs pins the bytes of a chunk's long strings until DuckDB has copied the chunk.
type longs struct {
	block []byte
	size  int // total size of the strings
	pins  runtime.Pinner
	octal bool // some text was not valid UTF-8
}

// keep copies a string. A huge one is pinned instead, since it is flushed with its row.
func (l *longs) keep(v []byte) uintptr {
	l.size += len(v)
	if len(v) >= maxWaiting {
		l.pins.Pin(unsafe.SliceData(v))
		return uintptr(unsafe.Pointer(unsafe.SliceData(v)))
	}
	if len(v) > cap(l.block)-len(l.block) {
		l.block = make([]byte, 0, max(blockSize, 2*cap(l.block), len(v)))
	}
	if len(l.block) == 0 {
		l.pins.Pin(unsafe.SliceData(l.block))
	}
	n := len(l.block)
	l.block = append(l.block, v...)
	return uintptr(unsafe.Pointer(&l.block[n]))
}

// free releases all strings, and keeps the last and largest block for reuse.
func (l *longs) free() {
	l.pins.Unpin()
	l.block, l.size = l.block[:0], 0
	if cap(l.block) > keptBlock {
		l.block = nil
	}
}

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
