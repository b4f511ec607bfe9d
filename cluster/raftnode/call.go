package raftnode

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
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
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if err := writeMessage(c, request); err != nil {
		return nil, fmt.Errorf("%w: ask agent %q: %w", ErrUnknown, id, err)
	}
	answer, err := readMessage(c)
	if err != nil {
		return nil, fmt.Errorf("%w: wait for agent %q: %w", ErrUnknown, id, err)
	}
	return answer, nil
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
