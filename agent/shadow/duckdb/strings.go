package duckdb

import (
	"runtime"
	"unsafe"
)

// short is a string as DuckDB holds one of at most 12 bytes, zeros after its end.
type short struct {
	size  uint32
	bytes [12]byte
}

// long is a longer one, whose bytes lie elsewhere. It is written into DuckDB's memory, which the garbage collector
// must not look at.
type long struct {
	size   uint32
	prefix [4]byte
	at     uintptr
}

// blockSize is how much memory longs takes first, and keptBlock how much it keeps for the next strings. That is more than
// waits for DuckDB to take it over (maxWaiting), so that one block does for all rows but the largest.
const (
	blockSize  = 64 << 10
	keptBlock  = 2 << 20
	maxWaiting = keptBlock * 3 / 4
)

// longs holds the bytes of a chunk's long strings, pinned, until DuckDB has taken the chunk and with it a copy of them.
type longs struct {
	block []byte
	size  int // of all strings
	pins  runtime.Pinner
	octal bool // some text was no UTF-8
}

// keep copies a string, unless it goes to DuckDB with its row: it may be as large as memory allows.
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

// free lets go of all strings. The last block is the largest, and is used again.
func (l *longs) free() {
	l.pins.Unpin()
	l.block, l.size = l.block[:0], 0
	if cap(l.block) > keptBlock {
		l.block = nil
	}
}
