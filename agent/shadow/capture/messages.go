package capture

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"runtime"
	"sync/atomic"
	"syscall"

	"bytes"
	"errors"
	"foreshadow/agent/shadow/change"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"slices"
)

// largeMessage is the size from which a CopyData message bypasses Go's heap, where several would accumulate before a
// garbage collection.
const largeMessage = 1 << 20

// messages filters the server's messages for pgx. It reads a large CopyData message into off-heap memory, which is
// freed at the next message, and gives pgx an empty message instead.
type messages struct {
	r          *bufio.Reader
	left       int    // unread bytes of the current message
	substitute []byte // unread bytes of the substitute for a large message
	large      []byte
	bytes      *atomic.Int64 // total bytes received
}

const messagesKey = "messages"

func newMessages(r io.Reader) *messages {
	bytes := &atomic.Int64{}
	m := &messages{r: bufio.NewReaderSize(&countingReader{r, bytes}, 32<<10), bytes: bytes}
	runtime.SetFinalizer(m, (*messages).free)
	return m
}

// readLarge installs messages on a connection. Call opened once the connection is open.
func readLarge(cfg *pgconn.Config) (opened func(*pgconn.PgConn)) {
	var m *messages
	cfg.BuildFrontend = func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		m = newMessages(r)
		return pgproto3.NewFrontend(m, w)
	}
	return func(c *pgconn.PgConn) { c.CustomData()[messagesKey] = m }
}

func messagesOf(c *pgconn.PgConn) *messages {
	m, _ := c.CustomData()[messagesKey].(*messages)
	return m
}

type countingReader struct {
	r     io.Reader
	bytes *atomic.Int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.bytes.Add(int64(n))
	return n, err
}

// payload returns the real content of the last CopyData message. It is valid until the next message is read.
func (m *messages) payload(data []byte) []byte {
	if m != nil && m.large != nil {
		return m.large
	}
	return data
}

func (m *messages) free() {
	if m.large != nil {
		_ = syscall.Munmap(m.large)
		m.large = nil
	}
}

// Read returns the buffered data, and blocks only if there is none.
func (m *messages) Read(p []byte) (n int, err error) {
	const header = 5 // type byte and 4-byte length
	for n < len(p) {
		if len(m.substitute) > 0 {
			k := copy(p[n:], m.substitute)
			m.substitute = m.substitute[k:]
			return n + k, nil // pgx must handle the large message before the next read
		}
		if n > 0 && m.r.Buffered() < header {
			break
		}

		if m.left == 0 {
			m.free()
			head, err := m.r.Peek(header)
			if err != nil {
				return n, err
			}
			size := int(binary.BigEndian.Uint32(head[1:]))
			if head[0] == 'd' && size > largeMessage {
				if n > 0 {
					break
				}
				if err := m.take(size - (header - 1)); err != nil {
					return 0, err
				}
				continue
			}
			m.left = size + 1
		}

		k, err := m.r.Read(p[n:min(len(p), n+m.left)])
		n, m.left = n+k, m.left-k
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

func (m *messages) take(size int) (err error) {
	if size > maxMessage {
		return fmt.Errorf("the server sent an oversized message of %d bytes", size)
	}
	if _, err = m.r.Discard(5); err != nil {
		return err
	}
	if m.large, err = offHeap(size); err != nil {
		return err
	}
	if _, err = io.ReadFull(m.r, m.large); err != nil {
		m.free()
		return err
	}
	m.substitute = []byte{'d', 0, 0, 0, 4}
	return nil
}

// offHeap allocates memory outside Go's heap. Free it with munmap.
func offHeap(size int) ([]byte, error) {
	b, err := syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil, fmt.Errorf("allocate %d bytes for a large message: %w", size, err)
	}
	return b, nil
}

// tuples parses a binary COPY. A row's values are valid until the next row.
type tuples struct {
	messages   *messages // source of the data
	row        func([]change.Value) error
	values     []change.Value
	states     []change.State // per column, the state of non-NULL values
	rest       []byte         // an incomplete row
	headerRead bool
}

// signature begins a binary COPY; flags and the length of a header extension follow.
var signature = []byte("PGCOPY\n\xff\r\n\x00")

var errTuple = errors.New("invalid binary COPY data")

// Write accepts the COPY data in pieces of any size.
func (t *tuples) Write(p []byte) (int, error) {
	n := len(p)
	p = t.messages.payload(p)
	if len(t.rest) > 0 {
		t.rest = append(t.rest, p...)
		p = t.rest
	}
	for {
		used, err := t.next(p)
		if err != nil {
			return 0, err
		}
		if used == 0 {
			break
		}
		p = p[used:]
	}
	t.rest = append(t.rest[:0], p...)
	return n, nil
}

// next parses the header or one row, and returns its length, or 0 if it is incomplete.
func (t *tuples) next(b []byte) (used int, err error) {
	r := reader{b: b}
	if !t.headerRead {
		start := r.take(len(signature))
		if !r.short && !bytes.Equal(start, signature) {
			return 0, errTuple
		}
		r.uint32() // flags
		r.take(int(r.uint32()))
		if r.short {
			return 0, nil
		}
		t.headerRead = true
		return len(b) - len(r.b), nil
	}

	switch count := int(int16(r.uint16())); {
	case r.short:
		return 0, nil
	case count == -1: // trailer
		return 2, nil
	case count != len(t.values):
		return 0, errTuple
	}
	for i := range t.values {
		if size := int(int32(r.uint32())); size < 0 {
			t.values[i] = change.Value{}
		} else {
			t.values[i] = change.Value{State: t.states[i], Text: slices.Clip(r.take(size))}
		}
	}
	if r.short {
		return 0, nil
	}
	return len(b) - len(r.b), t.row(t.values)
}
