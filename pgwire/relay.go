package pgwire

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"io"
	"net"
	"regexp"
	"sync"
	"time"

	"foreshadow/pgwire/auth"
)

// A server can relay a connection to another server, which authenticates the client and runs the session. The first
// server terminates TLS, because the client expects the certificate of the host that it connected to.

// RelaySetting is the startup parameter with which a client declines to be relayed.
const RelaySetting = "foreshadow.relay"

var relayOffOption = regexp.MustCompile(`(?i)(^|\s)(-c\s*|--)foreshadow\.relay=(off|false|no|0)(\s|$)`)

// Relay opens a stream to another server's ServeRelayed. It returns nil if this server should serve the client. The
// database is empty for a cancel request.
type Relay func(ctx context.Context, database string, header []byte) net.Conn

// relayHeader describes a client to the other server. Other releases read it, so fields can only be added.
type relayHeader struct {
	Startup []byte // the body of the startup message or cancel request
	Remote  string
	TLS     bool
	Binding auth.Binding
	Chain   []byte // the client's certificates in DER; the handshake has proved that it has the first one's key
}

// relayAccepted is the other server's first byte. Until then, the relaying server can still serve the client itself.
const relayAccepted = 'A'

const relayTimeout = 3 * time.Second

func (m *startupMessage) declinesRelay() bool {
	return relayOffOption.MatchString(m.params["options"] + " --" + RelaySetting + "=" + m.params[RelaySetting])
}

// relay passes the connection to another server until either side closes it. It reports whether it did.
func (c *conn) relay(ctx context.Context, database string, startup []byte) bool {
	if c.server.o.Relay == nil || c.relayed != nil {
		return false
	}
	header, _ := json.Marshal(relayHeader{startup, c.remote(), c.startup.TLS, c.binding, c.chain}) // cannot fail
	ctx, cancel := context.WithTimeout(ctx, relayTimeout)
	defer cancel()
	stream := c.server.o.Relay(ctx, database, header)
	if stream == nil {
		return false
	}
	defer func() { _ = stream.Close() }()

	var answer [1]byte
	_ = stream.SetReadDeadline(time.Now().Add(relayTimeout))
	if _, err := io.ReadFull(stream, answer[:]); err != nil || answer[0] != relayAccepted {
		return false
	}
	_ = stream.SetReadDeadline(time.Time{})
	c.setReadDeadline(time.Time{}) // the other server limits the time for authentication

	var upstream sync.WaitGroup
	upstream.Go(func() {
		_, _ = io.Copy(stream, c.in.r)
		_ = stream.Close()
	})
	_, _ = io.Copy(c.nc, stream)
	_ = stream.Close()
	_ = c.raw.SetReadDeadline(expiredDeadline)
	upstream.Wait()
	c.linger()
	return true
}

// ServeRelayed serves a client that the server named via has relayed, and returns when the connection ends. The caller
// must have authenticated that server, and closes the stream.
func (s *Server) ServeRelayed(via string, header []byte, stream net.Conn) {
	var h relayHeader
	if json.Unmarshal(header, &h) != nil || len(h.Startup) < 4 {
		return
	}
	c := newConn(s, stream)
	c.relayed, c.binding, c.names = &h, h.Binding, s.verifiedNames(h.Chain)
	c.startup.TLS, c.startup.Via, c.log = h.TLS, via, c.log.With("via", via)

	running := s.running.Load()
	if running == nil || !s.add(c) {
		return
	}
	defer s.remove(c)
	if _, err := stream.Write([]byte{relayAccepted}); err == nil {
		c.serve(*running)
	}
}

// verifiedNames returns the names in a relayed client's certificate, if this server trusts its issuer.
func (s *Server) verifiedNames(chain []byte) []string {
	if s.o.TLS == nil || s.o.TLS.ClientCAs == nil {
		return nil
	}
	certificates, err := x509.ParseCertificates(chain)
	if err != nil || len(certificates) == 0 {
		return nil
	}

	options := x509.VerifyOptions{Roots: s.o.TLS.ClientCAs, Intermediates: x509.NewCertPool(),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, issuer := range certificates[1:] {
		options.Intermediates.AddCert(issuer)
	}
	if _, err := certificates[0].Verify(options); err != nil {
		return nil
	}
	return namesOf(certificates[0])
}

// remote returns the client's address.
func (c *conn) remote() string {
	switch {
	case c.relayed != nil:
		return c.relayed.Remote
	case c.server.unix:
		return "local"
	}
	return c.raw.RemoteAddr().String()
}
