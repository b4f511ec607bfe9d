package pgwire

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"

	"foreshadow/pgwire/auth"
	"foreshadow/sql/sqlerr"
)

const alpn = "postgresql"

func (c *conn) sslRequest(ctx context.Context) error {
	if c.server.o.TLS == nil {
		return c.answer("SSL", 'N')
	}
	if err := c.answer("SSL", 'S'); err != nil {
		return err
	}
	return c.startTLS(ctx, false)
}

// startTLS performs the handshake. A direct handshake, without SSLRequest, must use ALPN to prevent cross-protocol
// attacks.
func (c *conn) startTLS(ctx context.Context, direct bool) error {
	if c.server.o.TLS == nil {
		return errDone
	}
	var presented *tls.Certificate
	config := recordCertificate(c.server.o.TLS, &presented)
	tc := tls.Server(&bufferedConn{Conn: c.raw, r: c.in.r}, config)
	if err := tc.HandshakeContext(ctx); err != nil {
		c.log.Debug("TLS handshake", "remote", c.raw.RemoteAddr().String(), "error", err)
		return errDone
	}

	if direct && tc.ConnectionState().NegotiatedProtocol != alpn {
		return errDone
	}
	c.nc, c.in, c.out.nc, c.startup.TLS = tc, newReader(tc), tc, true
	if chains := tc.ConnectionState().VerifiedChains; len(chains) > 0 {
		c.names = namesOf(chains[0][0])
		for _, certificate := range tc.ConnectionState().PeerCertificates {
			c.chain = append(c.chain, certificate.Raw...)
		}
	}

	var err error
	if c.binding, err = auth.BindingOf(presented); err != nil {
		return sqlerr.New(sqlerr.Internal, "channel binding: %s", err.Error())
	}
	return nil
}

// recordCertificate returns a configuration that records the presented certificate for channel binding. It disables
// session tickets, because a resumed handshake presents no certificate.
func recordCertificate(base *tls.Config, presented **tls.Certificate) *tls.Config {
	config := base.Clone()
	config.SessionTicketsDisabled = true
	config.MinVersion = max(config.MinVersion, tls.VersionTLS12)
	config.NextProtos = []string{alpn}
	config.Certificates = nil
	config.GetCertificate = func(hello *tls.ClientHelloInfo) (cert *tls.Certificate, err error) {
		if base.GetCertificate != nil {
			cert, err = base.GetCertificate(hello)
		} else {
			cert = &base.Certificates[0]
		}
		*presented = cert
		return cert, err
	}
	return config
}

// bufferedConn is a connection with buffered input.
type bufferedConn struct {
	net.Conn
	r *bufio.Reader
}

func (s *bufferedConn) Read(p []byte) (int, error) { return s.r.Read(p) }
