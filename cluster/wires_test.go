package cluster

import (
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"foreshadow/cluster/raftnode"
)

// trouble is what ails the way from one agent to another.
type trouble int

const (
	sound  trouble = iota
	cut            // no connection comes about
	silent         // connections hang without an error
	deaf           // questions arrive, and the connection breaks before the answer
)

// wires are the connections between agents. Each direction has its own relay.
type wires struct {
	peers []raftnode.Peer
	lines map[[2]string]*line // by who dials and who is dialled
	wg    sync.WaitGroup
}

// line is the way from one agent to another.
type line struct {
	to      string // address
	ln      net.Listener
	mu      sync.Mutex
	trouble trouble
	conns   map[net.Conn]bool
}

// newWires lays a line for every pair.
func newWires(t *testing.T, peers []raftnode.Peer) *wires {
	t.Helper()
	w := &wires{peers: peers, lines: map[[2]string]*line{}}
	for _, from := range peers {
		for _, to := range peers {
			if from == to {
				continue
			}
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			l := &line{to: to.Addr, ln: ln, conns: map[net.Conn]bool{}}
			w.lines[[2]string{from.ID, to.ID}] = l
			w.wg.Go(func() { l.serve(&w.wg) })
		}
	}
	t.Cleanup(func() {
		for _, l := range w.lines {
			_ = l.ln.Close()
			l.set(cut)
		}
		w.wg.Wait()
	})
	return w
}

// seen gives the settings that lead an agent over its lines.
func (w *wires) seen(by raftnode.Peer) []raftnode.Peer {
	out := slices.Clone(w.peers)
	for i, p := range out {
		if p != by {
			out[i].Addr = w.lines[[2]string{by.ID, p.ID}].ln.Addr().String()
		}
	}
	return out
}

// set changes what ails the lines from one agent to another; "" is every agent.
func (w *wires) set(to trouble, from, at string) {
	for ends, l := range w.lines {
		if (from == "" || from == ends[0]) && (at == "" || at == ends[1]) {
			l.set(to)
		}
	}
}

// set changes what ails a line. Connections that were open break then.
func (l *line) set(to trouble) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.trouble == to {
		return
	}
	l.trouble = to
	for c := range l.conns {
		_ = c.Close()
	}
	clear(l.conns)
}

// hold keeps connections, so that set can break them; false if there is no way.
func (l *line) hold(conns ...net.Conn) (trouble, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.trouble != cut {
		for _, c := range conns {
			l.conns[c] = true
		}
	}
	return l.trouble, l.trouble != cut
}

func (l *line) drop(conns ...net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range conns {
		_ = c.Close()
		delete(l.conns, c)
	}
}

func (l *line) serve(wg *sync.WaitGroup) {
	for {
		c, err := l.ln.Accept()
		if err != nil {
			return
		}
		wg.Go(func() { l.carry(c) })
	}
}

// carry copies a connection's bytes both ways, as far as the trouble lets them.
func (l *line) carry(c net.Conn) {
	defer l.drop(c)
	trouble, ok := l.hold(c)
	switch {
	case !ok:
		return
	case trouble == silent:
		_, _ = io.Copy(io.Discard, c) // until set breaks it
		return
	}

	there, err := net.Dial("tcp", l.to)
	if err != nil {
		return
	}
	defer l.drop(there)
	if _, ok := l.hold(there); !ok {
		return
	}

	var heard, asked atomic.Bool
	var back sync.WaitGroup
	back.Go(func() {
		defer l.drop(c, there)
		if trouble == deaf {
			pass(c, there, func() bool { heard.Store(true); return !asked.Load() })
		} else {
			_, _ = io.Copy(c, there)
		}
	})

	if trouble == deaf { // what comes after the other side's greeting is the question
		pass(there, c, func() bool { asked.Store(heard.Load()); return true })
	} else {
		_, _ = io.Copy(there, c)
	}
	l.drop(c, there)
	back.Wait()
}

// pass copies what may pass and swallows the rest.
func pass(to, from net.Conn, may func() bool) {
	b := make([]byte, 16<<10)
	for {
		n, err := from.Read(b)
		if n > 0 && may() {
			_, err = to.Write(b[:n])
		}
		if err != nil {
			return
		}
	}
}
