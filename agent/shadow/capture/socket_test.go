package capture

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// sockets are both ends of a connection, this side's as the stream has it.
func sockets(t *testing.T) (ours *socket, theirs net.Conn) {
	t.Helper()
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := net.Dial("unix", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if theirs, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = theirs.Close() })
	if c, err = newSocket(c); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c.(*socket), theirs
}

func TestRuntimeDoesNotPollStreamSocket(t *testing.T) {
	t.Parallel()
	ours, theirs := sockets(t)
	raw, err := theirs.(*net.UnixConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if err := raw.Control(func(fd uintptr) {
		if !waitedFor(t, fd) {
			t.Error("the test does not see what the runtime waits for")
		}
	}); err != nil {
		t.Fatal(err)
	}
	if waitedFor(t, ours.file.Fd()) {
		t.Error("each message wakes a thread")
	}
}

// waitedFor reports whether an epoll instance of this process has the file descriptor.
func waitedFor(t *testing.T, fd uintptr) bool {
	t.Helper()
	all, err := filepath.Glob("/proc/self/fdinfo/*")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range all {
		info, _ := os.ReadFile(name) // others come and go
		for line := range strings.Lines(string(info)) {
			var n uintptr
			if _, err := fmt.Sscanf(line, "tfd: %d", &n); err == nil && n == fd {
				return true
			}
		}
	}
	return false
}

func TestSocketReadEndsOnCloseAndDeadline(t *testing.T) {
	t.Parallel()
	t.Run("there", func(t *testing.T) {
		t.Parallel()
		ours, theirs := sockets(t)
		_, err := theirs.Write([]byte("last words"))
		if err := errors.Join(err, theirs.Close()); err != nil {
			t.Fatal(err)
		}
		if b, err := io.ReadAll(ours); err != nil || string(b) != "last words" {
			t.Errorf("read %q: %v; want last words", b, err)
		}
	})

	for name, end := range map[string]func(*socket) error{
		"deadline": func(s *socket) error { return s.SetDeadline(time.Now()) },
		"closed":   (*socket).Close,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ours, theirs := sockets(t)
			read := make(chan error, 1)
			go func() {
				_, err := io.ReadFull(ours, make([]byte, 2))
				read <- err
			}()
			if _, err := theirs.Write([]byte("1")); err != nil { // the read has begun, or will find the end
				t.Fatal(err)
			}
			if err := end(ours); err != nil {
				t.Fatal(err)
			}
			if err := <-read; err == nil || errors.Is(err, os.ErrDeadlineExceeded) != (name == "deadline") {
				t.Errorf("the read ended with: %v; want an error that matches the cause", err)
			}
		})
	}
}
