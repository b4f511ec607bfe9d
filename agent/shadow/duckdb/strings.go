package duckdb

import (
	"runtime"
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
