package raftnode

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"foreshadow/cluster/pace"
)

// Handler serves another agent's Call. from is the agent ID in the peer's certificate.
type Handler func(ctx context.Context, from string, request []byte) []byte

// The first byte of a connection selects the stream type.
const (
	streamRaft    = 'R'
	streamCall    = 'F'
	streamGroup   = 'G' // membership RPCs, served by the node itself
	streamSession = 'S' // see OpenStream
)

// Network limits. maxHandshakes bounds the connections that are not yet authenticated.
const (
	handshakeTimeout = 10 * time.Second
	maxHandshakes    = 64
	maxMessage       = 8 << 20
	callTimeout      = 60 * time.Second
)

// network accepts and dials connections between agents. It implements raft.StreamLayer, with agent IDs as server
// addresses.
type network struct {
	id          string
	peers       map[string]string // configured address by agent ID
	tls         *TLS
	handlers    map[byte]Handler // by stream type
	streams     StreamHandler
	log         *slog.Logger
	group       atomic.Pointer[raft.Raft] // source of the current membership; nil before Raft starts
	history     atomic.Pointer[string]    // history ID of the local log, or nil
	acceptsRaft atomic.Bool               // whether Raft streams are accepted
	unnamed     atomic.Pointer[string]    // a caller that is neither configured nor a member

	ln     net.Listener // nil in a group of one
	raft   chan net.Conn
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// idAddr is an agent ID as a net.Addr.
type idAddr string

func (idAddr) Network() string { return "agent" }

func (a idAddr) String() string { return string(a) }

// listen opens the port, unless the node is alone. Connections are not accepted until serve runs.
func listen(o Options) (*network, error) {
	n := &network{
		id: o.ID, peers: map[string]string{}, tls: o.TLS, handlers: map[byte]Handler{streamCall: o.Handler}, log: o.Log,
		raft: make(chan net.Conn), streams: o.Streams,
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	for _, p := range o.Peers {
		n.peers[p.ID] = p.Addr
	}

	if o.TLS == nil {
		return n, nil
	}
	if err := o.TLS.check(o.ID); o.TLS.isExpired(err) {
		o.Log.Error("the cluster certificates have expired: this agent serves queries but cannot make decisions", "error", err)
	} else if err != nil {
		return nil, err
	}

	ln, err := net.Listen("tcp", cmp.Or(o.Listen, n.peers[o.ID]))
	if err != nil {
		return nil, fmt.Errorf("listen for other agents: %w", err)
	}
	n.ln = ln
	return n, nil
}

func (n *network) servers() []raft.Server {
	if r := n.group.Load(); r != nil {
		return r.GetConfiguration().Configuration().Servers
	}
	return nil
}

// agents returns the IDs of all configured peers and group members, including this agent.
func (n *network) agents() []string {
	ids := slices.Collect(maps.Keys(n.peers))
	for _, s := range n.servers() {
		ids = append(ids, string(s.ID))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// addresses returns an agent's address from the Raft configuration, if it was added or moved at run time, followed by
// its configured address.
func (n *network) addresses(id string) (out []string) {
	for _, s := range n.servers() {
		if _, addr, ok := strings.Cut(string(s.Address), "="); ok && string(s.ID) == id {
			out = append(out, addr)
		}
	}
	if addr := n.peers[id]; addr != "" && !slices.Contains(out, addr) {
		out = append(out, addr)
	}
	return out
}

// serve accepts connections until the listener is closed.
func (n *network) serve() {
	slots := make(chan struct{}, maxHandshakes)
	for {
		c, err := n.ln.Accept()
		if errors.Is(err, net.ErrClosed) || n.ctx.Err() != nil {
			return
		}
		if err != nil {
			n.log.Warn("could not accept a connection from another agent; retrying", "error", err)
			pace.Sleep(n.ctx, 100*time.Millisecond)
			continue
		}
		select {
		case slots <- struct{}{}:
		case <-n.ctx.Done():
			_ = c.Close()
			return
		}
		n.wg.Go(func() { n.dispatch(c, func() { <-slots }) })
	}
}

// dispatch authenticates a connection and dispatches it by stream type.
func (n *network) dispatch(raw net.Conn, release func()) {
	c, from, kind, err := n.handshake(raw)
	release()
	if err != nil {
		_ = c.Close()
		n.log.Info("a connection was refused", "remote", raw.RemoteAddr().String(), "error", err)
		return
	}

	switch {
	case kind == streamSession:
		n.serveStream(c, from)
	case kind != streamRaft:
		for more := true; more; {
			more = n.answer(c, from, n.handlers[kind])
		}
	// An agent without a known address must not become the leader: commands could not be forwarded to it.
	case n.acceptsRaft.Load() && len(n.addresses(from)) > 0:
		select {
		case n.raft <- c:
			return
		case <-n.ctx.Done():
		}
	}
	_ = c.Close()
}

// handshake authenticates the peer and reads the stream type.
func (n *network) handshake(raw net.Conn) (net.Conn, string, byte, error) {
	c := n.track(raw)
	agents, from := n.agents(), ""
	anyPeer := func(uri string) bool {
		id, ofCluster := strings.CutPrefix(uri, identity(n.tls.Cluster, "").String())
		if ofCluster && slices.Contains(agents, id) {
			from = id
		} else if ofCluster {
			n.unnamed.Store(&id)
		}
		return from != ""
	}

	conf, err := n.tls.config(x509.ExtKeyUsageClientAuth, anyPeer, n.history.Load())
	if err != nil {
		return c, "", 0, err
	}
	_ = c.SetDeadline(time.Now().Add(handshakeTimeout))
	t := tls.Server(c, conf)
	if err := t.HandshakeContext(n.ctx); err != nil {
		return c, "", 0, err
	}

	var first [1]byte
	if _, err := io.ReadFull(t, first[:]); err != nil {
		return c, "", 0, err
	}
	_ = c.SetDeadline(time.Time{})
	c.closeAtExpiry(conf.Certificates[0].Leaf, t.ConnectionState().PeerCertificates[0])
	return t, from, first[0], nil
}

// answer serves one request, and reports whether the connection can carry another.
func (n *network) answer(c net.Conn, from string, h Handler) bool {
	_ = c.SetDeadline(time.Now().Add(callTimeout))
	request, err := readMessage(c)
	if err != nil || h == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(n.ctx, callTimeout)
	defer cancel()
	if err = writeMessage(c, h(ctx, from, request)); err != nil {
		n.log.Info("an agent did not wait for its answer", "agent", from, "error", err)
	}
	return err == nil
}

// dial opens a stream to another agent, trying its addresses in order. Host names are resolved on every call.
func (n *network) dial(ctx context.Context, id string, kind byte) (net.Conn, error) {
	addresses := n.addresses(id)
	if len(addresses) == 0 || n.tls == nil {
		return nil, fmt.Errorf("dial agent %q: no address is known", id)
	}
	var errs []error
	for i, addr := range addresses {
		try, cancel := ctx, context.CancelFunc(func() {})
		if deadline, ok := ctx.Deadline(); ok && i < len(addresses)-1 {
			try, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		}
		c, err := n.dialAt(try, id, addr, kind)
		cancel()
		if err == nil {
			return c, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// dialAt connects to one address and verifies that the peer is agent id.
func (n *network) dialAt(ctx context.Context, id, addr string, kind byte) (net.Conn, error) {
	var d net.Dialer
	raw, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("dial agent %q: %w", id, err)
	}
	c := n.track(raw)
	conf, err := n.tls.config(x509.ExtKeyUsageServerAuth, n.tls.only(id), n.history.Load()) // costlier than a refused dial
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}

	t := tls.Client(c, conf)
	if err = t.HandshakeContext(ctx); err == nil {
		if deadline, ok := ctx.Deadline(); ok {
			_ = t.SetDeadline(deadline)
		}
		_, err = t.Write([]byte{kind})
	}
	if err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("dial agent %q: %w", id, err)
	}
	_ = t.SetDeadline(time.Time{})
	c.closeAtExpiry(conf.Certificates[0].Leaf, t.ConnectionState().PeerCertificates[0])
	return t, nil
}

// Dial implements raft.StreamLayer.
func (n *network) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(n.ctx, timeout)
	defer cancel()
	id, _, _ := strings.Cut(string(address), "=")
	return n.dial(ctx, id, streamRaft)
}

// Accept implements raft.StreamLayer.
func (n *network) Accept() (net.Conn, error) {
	select {
	case c := <-n.raft:
		return c, nil
	case <-n.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (n *network) Addr() net.Addr { return idAddr(n.id) }

// Close stops listening and closes all connections.
func (n *network) Close() error {
	n.cancel()
	if n.ln == nil {
		return nil
	}
	return n.ln.Close()
}

// stop closes the network and waits for its goroutines.
func (n *network) stop() {
	_ = n.Close() // Raft may have closed it already
	n.wg.Wait()
}

// tracked is a connection that is closed together with the network.
type tracked struct {
	net.Conn
	ctx    context.Context // ends when the connection or the network is closed
	cancel context.CancelFunc
}

func (n *network) track(c net.Conn) *tracked {
	ctx, cancel := context.WithCancel(n.ctx)
	context.AfterFunc(ctx, func() { _ = c.Close() })
	return &tracked{c, ctx, cancel}
}

// closeAtExpiry closes the connection when the first of the certificates expires. Otherwise a leader with an expired
// certificate would keep its followers, but be unable to open the connections it needs to read their clocks.
func (t *tracked) closeAtExpiry(certificates ...*x509.Certificate) {
	first := slices.MinFunc(certificates, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	timer := time.AfterFunc(time.Until(first.NotAfter), t.cancel)
	context.AfterFunc(t.ctx, func() { timer.Stop() })
}

// NetConn returns the socket, like the method of tls.Conn.
func (t *tracked) NetConn() net.Conn { return t.Conn }

func (t *tracked) Close() error {
	defer t.cancel()
	return t.Conn.Close()
}
