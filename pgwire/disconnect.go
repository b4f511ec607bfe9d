package pgwire

import (
	"context"
	"net"
	"sync"
	"syscall"
	"time"

	"foreshadow/cluster/kernel"
	"foreshadow/cluster/pace"
)

const disconnectPollInterval = time.Second

// onDisconnect calls f when the client disconnects, which would otherwise go unnoticed until the next write.
func onDisconnect(nc net.Conn, f func()) (stop func()) {
	if wrapper, ok := nc.(interface{ NetConn() net.Conn }); ok { // a relayed connection
		return onDisconnect(wrapper.NetConn(), f)
	}
	socket, ok := nc.(syscall.Conn)
	if !ok {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var watch sync.WaitGroup
	watch.Go(func() {
		for range pace.Ticks(ctx, disconnectPollInterval) {
			if hungUp(socket) {
				f()
			}
		}
	})
	return func() { cancel(); watch.Wait() }
}

// hungUp polls for a disconnect, even with unread input, like PostgreSQL's client_connection_check_interval.
func hungUp(socket syscall.Conn) (gone bool) {
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // fails only if the server has closed the connection
			gone = kernel.PeerClosed(fd)
		})
	}
	return gone
}
