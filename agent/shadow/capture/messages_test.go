package capture

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"testing"
	"testing/iotest"

	"github.com/jackc/pgx/v5/pgproto3"
)

func TestMessagesArriveWholeAndInOrder(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	sizes := []int{largeMessage, 0, 10, largeMessage - 5, 3 << 20, 2 << 20, 1}
	for range 300 {
		sizes = append(sizes, r.IntN(20_000))
	}

	sizes = append(sizes, largeMessage+1, 70_000, largeMessage+2)
	var sent bytes.Buffer
	content := func(i, size int) []byte { return bytes.Repeat([]byte{byte(i)}, size) }
	for i, size := range sizes {
		sent.WriteByte('d')
		sent.Write(binary.BigEndian.AppendUint32(nil, uint32(size+4)))
		sent.Write(content(i, size))
	}

	for name, from := range map[string]func(io.Reader) io.Reader{"at once": func(r io.Reader) io.Reader { return r }, "in halves": iotest.HalfReader} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := newMessages(from(bytes.NewReader(sent.Bytes())))
			f := pgproto3.NewFrontend(all, io.Discard)
			for i, size := range sizes {
				m, err := f.Receive()
				if err != nil {
					t.Fatal(err)
				}
				d, ok := m.(*pgproto3.CopyData)
				if !ok || !bytes.Equal(all.payload(d.Data), content(i, size)) {
					t.Fatalf("message %d of %d bytes came as %T of %d", i, size, m, len(all.payload(d.Data)))
				}
				if apart := len(d.Data) < size; apart != (size+4 > largeMessage) {
					t.Errorf("a message of %d bytes was read apart: %t; want %t", size, apart, !apart)
				}
			}
			if _, err := f.Receive(); !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("at the end: %v; want %v", err, io.ErrUnexpectedEOF)
			}
		})
	}
}
