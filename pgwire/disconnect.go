package pgwire

import (
	"net"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const disconnectPollInterval = time.Second

// onDisconnect calls f when the client disconnects, which would otherwise go unnoticed until the next write.
func onDisconnect(nc net.Conn, f func()) (stop func()) {
	socket, ok := nc.(syscall.Conn)
	if !ok {
		return func() {}
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return func() {}
	}
	done := make(chan struct{})
	var watch sync.WaitGroup
	watch.Go(func() {
		tick := time.NewTicker(disconnectPollInterval)
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
				if hungUp(raw) {
					f()
				}
			}
		}
	})
	return func() { close(done); watch.Wait() }
}

// hungUp polls for a disconnect, even with unread input, like PostgreSQL's client_connection_check_interval.
func hungUp(raw syscall.RawConn) bool {
	gone := false
	err := raw.Control(func(fd uintptr) {
		fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		n, err := unix.Poll(fds, 0)
		gone = err == nil && n > 0
	})
	return err == nil && gone
}
