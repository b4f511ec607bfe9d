package capture

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"foreshadow/cluster/pace"
)

// The stream is read in large chunks, with a pause before each read. The pause grows while reads are small and shrinks
// while they are large. Small transactions cause thousands of messages a second, and waking up for each would cost more
// than decoding it. Under load the pause must be short, because the socket buffer holds only tens of kilobytes of small
// messages.
const (
	readBuffer = 256 << 10
	smallRead  = 6 << 10
	largeRead  = 14 << 10
	minPause   = 50 * time.Microsecond
	maxPause   = 5 * time.Millisecond
)

// socket is a blocking connection that bypasses Go's network poller. The poller always waits on its connections, so the
// primary would have to wake a thread for each message, even during a pause. The buffer is below TLS, because TLS
// returns one record at a time and the primary sends one per message.
type socket struct {
	net.Conn // closed; only provides the addresses
	file     *os.File
	r        *bufio.Reader

	mu      sync.Mutex // guards timer
	timer   *time.Timer
	expired atomic.Bool
}

func newSocket(c net.Conn) (net.Conn, error) {
	known, ok := c.(syscall.Conn)
	if !ok {
		return c, nil
	}
	defer c.Close()

	raw, err := known.SyscallConn()
	if err != nil {
		return nil, fmt.Errorf("take over a connection: %w", err)
	}

	fd, failed := -1, error(nil)
	if err = raw.Control(func(old uintptr) { fd, failed = unix.FcntlInt(old, unix.F_DUPFD_CLOEXEC, 0) }); err == nil {
		err = failed
	}
	if err == nil {
		if err = unix.SetNonblock(fd, false); err != nil { // otherwise os.NewFile registers it with the poller
			_ = unix.Close(fd)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("take over a connection: %w", err)
	}
	f := os.NewFile(uintptr(fd), "connection to source")
	return &socket{Conn: c, file: f, r: bufio.NewReaderSize(&pausingReader{r: f}, readBuffer)}, nil
}

func (s *socket) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	return n, s.explain(err)
}

func (s *socket) Write(p []byte) (int, error) {
	n, err := s.file.Write(p)
	return n, s.explain(err)
}

func (s *socket) explain(err error) error {
	if err != nil && s.expired.Load() {
		return os.ErrDeadlineExceeded
	}
	return err
}

func (s *socket) Close() error {
	_ = s.SetDeadline(time.Time{})
	s.shutdown()
	return s.file.Close()
}

// shutdown interrupts blocked reads and writes, which closing the file does not.
func (s *socket) shutdown() {
	if raw, err := s.file.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.Shutdown(int(fd), unix.SHUT_RDWR) })
	}
}

// SetDeadline sets when the connection is shut down. Once it has expired, a later deadline has no effect.
func (s *socket) SetDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Stop()
		s.timer = nil
	}
	if !t.IsZero() {
		s.timer = time.AfterFunc(time.Until(t), func() { s.expired.Store(true); s.shutdown() })
	}
	return nil
}

func (s *socket) SetReadDeadline(t time.Time) error  { return s.SetDeadline(t) }
func (s *socket) SetWriteDeadline(t time.Time) error { return s.SetDeadline(t) }

type pausingReader struct {
	r     io.Reader
	pause time.Duration
}

func (u *pausingReader) Read(p []byte) (int, error) {
	if u.pause >= minPause {
		pace.Nap(u.pause) // a backlog fills the socket buffer in about a millisecond
	}
	n, err := u.r.Read(p)
	switch {
	case n < smallRead:
		u.pause = min(max(2*u.pause, minPause), maxPause)
	case n >= largeRead:
		u.pause /= 2
	}
	return n, err
}
