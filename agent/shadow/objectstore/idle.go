package objectstore

import (
	"context"
	"net"
	"time"
)

// maxIdle is how long a request or response of any size may stall.
const maxIdle = time.Minute

type dialer func(ctx context.Context, network, addr string) (net.Conn, error)

// withIdleTimeout wraps a dialer so that its connections time out when idle.
func withIdleTimeout(dial dialer, most time.Duration) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &idle{c, most}, nil
	}
}

type idle struct {
	net.Conn
	most time.Duration
}

func (c *idle) Read(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.most)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

// Write also extends the deadline of a pending Read.
func (c *idle) Write(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.most)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}
