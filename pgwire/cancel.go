package pgwire

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/binary"
	"sync"
)

// cancelScope holds the context that a cancel request cancels. The context stays canceled until the resulting error is
// reported, so a request that arrives between two steps of a statement is not lost. As in PostgreSQL, a request has no
// effect while the server waits for the client, and does not interrupt the cleanup after an error.
type cancelScope struct {
	mu      sync.Mutex
	ctx     context.Context
	stop    func()
	waiting bool
}

// context marks the connection as busy and returns the current context, derived from ctx.
func (w *cancelScope) context(ctx context.Context) context.Context {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = false
	if w.ctx == nil {
		w.ctx, w.stop = context.WithCancel(ctx)
	}
	return w.ctx
}

// setWaiting marks the connection as waiting for the client and discards any pending cancellation.
func (w *cancelScope) setWaiting() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = true
	if w.ctx != nil && w.ctx.Err() != nil {
		w.ctx = nil
	}
}

// renewed is like context, but discards any pending cancellation.
func (w *cancelScope) renewed(ctx context.Context) context.Context {
	w.setWaiting()
	return w.context(ctx)
}

// proxied directs cancel requests to the server behind a proxied connection.
func (w *cancelScope) proxied(ctx context.Context, cancel func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ctx, w.stop = ctx, cancel
}

func (w *cancelScope) cancel() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ctx != nil && !w.waiting {
		w.stop()
	}
}

// register assigns the connection's process ID and cancel key. IDs are random, so that keys from another agent process
// do not match. They are larger than real PIDs, so that pg_cancel_backend() can distinguish them from the mirror's.
func (s *Server) register(c *conn) {
	var id [4]byte
	s.mu.Lock()
	defer s.mu.Unlock()
	for c.id == 0 || s.keys[c.id] != nil {
		_, _ = rand.Read(id[:]) // crypto/rand never returns an error
		c.id = binary.BigEndian.Uint32(id[:])&0x7fffffff | 1<<30
	}
	_, _ = rand.Read(c.key)
	s.keys[c.id] = c
}

// cancelRequest cancels another connection's statement if the key matches. It never sends a response.
func (c *conn) cancelRequest(ctx context.Context, body []byte) {
	if len(body) < 12 {
		return
	}
	s := c.server
	s.mu.Lock()
	other := s.keys[binary.BigEndian.Uint32(body[4:])]
	s.mu.Unlock()
	if other == nil && c.relay(ctx, "", body) {
		return
	}
	if other == nil || subtle.ConstantTimeCompare(other.key, body[8:]) != 1 {
		s.o.Log.Warn("a cancel request has a wrong key", "remote", c.remote())
		return
	}
	other.work.cancel()
}
