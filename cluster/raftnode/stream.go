package raftnode

import (
	"context"
	"errors"
	"net"
	"time"
)

// StreamHandler serves another agent's OpenStream. The stream is closed when it returns.
type StreamHandler func(from string, header []byte, stream net.Conn)

// OpenStream connects to another agent's StreamHandler. An agent without one closes the stream. ctx limits only the
// time to connect.
func (n *Node) OpenStream(ctx context.Context, id string, header []byte) (net.Conn, error) {
	c, err := n.net.dial(ctx, id, streamSession)
	if err != nil {
		return nil, err
	}
	if err := writeMessage(c, header); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (n *network) serveStream(c net.Conn, from string) {
	_ = c.SetDeadline(time.Now().Add(handshakeTimeout))
	header, err := readMessage(c)
	if err != nil || n.streams == nil {
		return
	}
	_ = c.SetDeadline(time.Time{})
	n.streams(from, header, c)
}
