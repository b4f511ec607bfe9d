package pgwire

import (
	"context"
	"encoding/binary"
	"net"
	"time"

	"foreshadow/sql/sqlerr"
)

// Request codes that replace the protocol version in a startup message.
const (
	codeCancel = 80877102
	codeSSL    = 80877103
	codeGSSENC = 80877104
)

// establish takes a connection from its first byte to the first ReadyForQuery.
func (c *conn) establish(ctx context.Context) error {
	until := time.Now().Add(c.server.o.StartupTimeout)
	c.setReadDeadline(until)
	early, cancel := context.WithDeadline(ctx, until.Add(maxDelay))
	defer cancel()

	m, err := c.negotiate(early)
	if err != nil {
		return err
	}
	if err := c.checkPlain(); err != nil {
		return err
	}
	if !m.declinesRelay() && c.relay(early, m.params["database"], m.body) {
		return errDone
	}

	if err := c.admit(m); err != nil {
		return err
	}
	c.server.register(c) // before authentication, so that TerminateUser misses no connection
	if err := c.authenticate(early); err != nil {
		return err
	}
	if err := c.takeSlot(); err != nil {
		return err
	}
	c.setReadDeadline(time.Time{})
	return c.open(ctx)
}

// negotiate handles encryption and cancel requests until a startup message arrives.
func (c *conn) negotiate(ctx context.Context) (*startupMessage, error) {
	if c.relayed != nil {
		return c.begin(ctx, c.relayed.Startup)
	}

	first, err := c.in.r.Peek(1)
	if err != nil {
		return nil, errDone // a port scan or a health check
	}
	askedSSL, askedGSS := first[0] == 0x16, false
	if askedSSL { // direct TLS handshake, without SSLRequest
		err = c.startTLS(ctx, true)
	}
	for err == nil {
		var body []byte
		if body, err = c.in.startup(); err != nil {
			break
		}
		switch code := binary.BigEndian.Uint32(body); {
		case code == codeSSL && !askedSSL && len(body) == 4:
			askedSSL, err = true, c.sslRequest(ctx)
		case code == codeGSSENC && !askedGSS && len(body) == 4:
			askedGSS, err = true, c.answer("GSSAPI", 'N')
		default:
			return c.begin(ctx, body)
		}
	}
	return nil, err
}

// begin handles a cancel request, or parses a startup message.
func (c *conn) begin(ctx context.Context, body []byte) (*startupMessage, error) {
	if binary.BigEndian.Uint32(body) == codeCancel {
		c.cancelRequest(ctx, body)
		return nil, errDone
	}
	return parseStartup(body)
}

// answer responds to an encryption request. It rejects already buffered input, which an attacker could have injected.
func (c *conn) answer(request string, with byte) error {
	if c.in.buffered() > 0 {
		return sqlerr.New(sqlerr.ProtocolViolation, "received unencrypted data after %s encryption request", request).
			WithDetail("This could be either a client-software bug or evidence of an attempted man-in-the-middle attack.")
	}
	if _, err := c.nc.Write([]byte{with}); err != nil {
		return errDone
	}
	return nil
}

// checkPlain allows unencrypted connections only on Unix sockets and, with AllowPlain, on loopback.
func (c *conn) checkPlain() error {
	a, tcp := c.raw.RemoteAddr().(*net.TCPAddr)
	if c.startup.TLS || c.relayed != nil || c.server.unix || c.server.o.AllowPlain && tcp && a.IP.IsLoopback() {
		return nil
	}
	return sqlerr.New(sqlerr.InvalidAuthorization, "connections without TLS are not allowed").
		WithHint("Connect with sslmode=require.")
}
