package pgwire

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/pgwire/auth"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// conn manages a connection's encryption, authentication and termination. Other goroutines may only cancel or end it.
type conn struct {
	server *Server
	nc     net.Conn // the TLS connection, once negotiated
	raw    net.Conn
	in     *reader
	out    *writer
	log    *slog.Logger

	id      uint32
	key     []byte
	counted bool
	binding auth.Binding
	names   []string     // of the client's certificate
	chain   []byte       // the client's certificates in DER
	relayed *relayHeader // nil unless another server has relayed the client
	startup session.Startup
	work    cancelScope
	client  *client                      // nil until authenticated
	ended   atomic.Pointer[sqlerr.Error] // why another goroutine ended the connection
}

// errDone ends a connection without an error message.
var errDone = errors.New("connection is done")

// expiredDeadline is a deadline that ends a read at once.
var expiredDeadline = time.Unix(1, 0)

func newConn(s *Server, nc net.Conn) *conn {
	return &conn{server: s, nc: nc, raw: nc, in: newReader(nc), out: &writer{nc: nc, timeout: s.o.WriteTimeout},
		log: s.o.Log}
}

func (c *conn) serve(ctx context.Context) {
	defer func() {
		if r := recover(); r != nil {
			c.log.Error("a connection panicked", "panic", r, "stack", string(debug.Stack()))
			c.sendFatal(sqlerr.New(sqlerr.Internal, "internal error"))
		}
		c.close()
	}()
	err := c.establish(ctx)
	if err == nil {
		defer onDisconnect(c.raw, c.work.cancel)()
		err = c.client.loop(ctx, c.server.o.MaxMessage)
	}
	c.sendFatal(err)
}

// open creates the session of an authenticated client and sends the first ReadyForQuery.
func (c *conn) open(ctx context.Context) error {
	c.startup.PID, c.startup.Signal = c.id, c.signal
	sess, err := c.server.o.Handler.Connect(ctx, c.startup)
	if err != nil {
		e := sqlerr.From(err)
		if e.Code == sqlerr.Internal {
			c.log.Error("cannot open a session", "error", e.Message)
		}
		return e
	}

	c.client = newClient(c, sess)
	c.log.Debug("client connected", "tls", c.startup.TLS, "channel_bound", c.startup.ChannelBound)
	key := &pgproto3.BackendKeyData{ProcessID: c.id, SecretKey: c.key}
	if p := sess.Proxy(); p != nil {
		c.out.send(key)
		c.work.proxied(ctx, p.Cancel) // only the other server knows when it is idle
		return c.proxy(ctx, p)
	}
	sess.OnNotify(c.client.notified)
	sess.OnExecute(c.client.parsed)
	c.client.sendStatus()
	c.out.send(key)
	return c.client.ready()
}

// sendFatal sends the reason for closing as a FATAL error, if there is one and the connection is still writable.
func (c *conn) sendFatal(err error) {
	if err == nil || errors.Is(err, errDone) || c.out.err != nil {
		return
	}
	var e *sqlerr.Error
	switch {
	case errors.As(err, &e):
	case c.ended.Load() != nil:
		e = c.ended.Load()
	case c.server.draining.Load():
		e = errTerminated
	case errors.Is(err, errTooLong), errors.Is(err, errLength):
		e = sqlerr.New(sqlerr.ProtocolViolation, "%s", err.Error())
	case errors.Is(err, os.ErrDeadlineExceeded) && c.client == nil:
		e = sqlerr.New(sqlerr.QueryCanceled, "canceling authentication due to timeout")
	default:
		if !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
			c.log.Debug("connection lost", "error", err)
		}
		return
	}

	last := *e
	last.Severity = "FATAL"
	c.out.send(errorResponse(&last))
	c.out.timeout = time.Second
	if c.out.flush() == nil {
		c.linger()
	}
}

// linger briefly drains the input. Closing a socket with unread input could make the kernel drop the last message.
func (c *conn) linger() {
	half, ok := c.nc.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil {
		return
	}
	_ = c.raw.SetReadDeadline(time.Now().Add(500 * time.Millisecond))
	_, _ = io.CopyN(io.Discard, c.raw, 1<<20)
}

// setReadDeadline sets the read deadline; zero means none. It rechecks draining and ended afterward, because a
// concurrent shutdown sets them before it expires the deadline, and that deadline must not be overwritten.
func (c *conn) setReadDeadline(t time.Time) {
	_ = c.raw.SetReadDeadline(t)
	if c.server.draining.Load() || c.ended.Load() != nil {
		_ = c.raw.SetReadDeadline(expiredDeadline)
	}
}

func (c *conn) close() {
	if c.client != nil {
		c.client.close()
	}
	if c.counted {
		c.server.live.Add(-1)
	}
	_ = c.nc.Close()
}
