package raftnode

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"time"
)

// call sends a request to another agent and waits for the reply. Errors after the dial match ErrUnknown.
func (n *network) call(ctx context.Context, id string, kind byte, request []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := n.dial(ctx, id, kind)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	return roundTrip(ctx, c, id, request)
}

// Line makes periodic calls over one connection, which saves a TLS handshake for each. It is not safe for concurrent use.
type Line struct {
	id   string
	conn net.Conn
}

// CallOn is like Call, but keeps the connection in line. The other agent may receive the request twice.
func (n *Node) CallOn(ctx context.Context, line *Line, id string, request []byte) (answer []byte, err error) {
	if line.conn != nil {
		if line.id == id {
			if answer, err = roundTrip(ctx, line.conn, id, request); err == nil {
				return answer, nil
			}
		}
		_ = line.conn.Close()
	}
	line.id = id
	if line.conn, err = n.net.dial(ctx, id, streamCall); err != nil {
		return nil, err
	}
	return roundTrip(ctx, line.conn, id, request)
}

// roundTrip closes the connection if ctx ends before the reply arrives.
func roundTrip(ctx context.Context, c net.Conn, id string, request []byte) (answer []byte, err error) {
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if err = writeMessage(c, request); err == nil {
		answer, err = readMessage(c)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: ask agent %q: %w", ErrUnknown, id, err)
	}
	return answer, nil
}

// AskEach calls ask for all agents in parallel, with a timeout, and returns the replies and the errors by agent.
func AskEach[T any](
	ctx context.Context, ids []string, timeout time.Duration, ask func(ctx context.Context, id string) (T, error),
) (map[string]T, map[string]error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	replies, failed := map[string]T{}, map[string]error{}
	for _, id := range ids {
		wg.Go(func() {
			reply, err := ask(ctx, id)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[id] = err
			} else {
				replies[id] = reply
			}
		})
	}
	wg.Wait()
	return replies, failed
}

func writeMessage(w io.Writer, b []byte) error {
	if len(b) > maxMessage {
		return fmt.Errorf("a message of %d bytes is too long", len(b))
	}
	_, err := w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...))
	return err
}

func readMessage(r io.Reader) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > maxMessage {
		return nil, fmt.Errorf("a message of %d bytes is too long", size)
	}
	b := make([]byte, size)
	_, err := io.ReadFull(r, b)
	return b, err
}
