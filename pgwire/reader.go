package pgwire

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
)

// errTooLong is fatal, because the message is not read and the stream loses its framing.
var errTooLong = errors.New("message is longer than allowed")

var errLength = errors.New("invalid message length")

// reader splits a client's stream into messages. It allocates as bytes arrive, not according to the claimed length.
type reader struct {
	r    *bufio.Reader
	body bytes.Buffer
}

func newReader(nc net.Conn) *reader { return &reader{r: bufio.NewReaderSize(nc, 8<<10)} }

func (r *reader) buffered() int { return r.r.Buffered() }

// startup reads a message that has no type byte.
func (r *reader) startup() ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(r.r, head[:]); err != nil {
		return nil, err
	}
	return r.take(binary.BigEndian.Uint32(head[:]), maxStartup, 8)
}

// next reads a message. Its body is valid until the following call.
func (r *reader) next(limit int) (kind byte, body []byte, err error) {
	var head [5]byte
	if _, err := io.ReadFull(r.r, head[:]); err != nil {
		return 0, nil, err
	}
	body, err = r.take(binary.BigEndian.Uint32(head[1:]), limit, 4)
	return head[0], body, err
}

// take reads a message body. length includes the length field itself.
func (r *reader) take(length uint32, limit, least int) ([]byte, error) {
	if int32(length) < int32(least) {
		return nil, errLength
	}
	n := int(length) - 4
	if n > limit {
		return nil, fmt.Errorf("%w: %d bytes", errTooLong, n)
	}
	r.body.Reset()
	if r.body.Cap() > keptBuffer {
		r.body = bytes.Buffer{} // release the memory of a large message
	}
	_, err := io.CopyN(&r.body, r.r, int64(n))
	return r.body.Bytes(), err
}
