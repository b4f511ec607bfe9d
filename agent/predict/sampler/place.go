package sampler

import (
	"context"
	_ "embed"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

//go:embed sql/place.sql
var placeSQL string

// locate finds out whether the primary runs on the agent's host, and on which disk its data lies. Figures of another
// host are stored as the agent's own, so that a failover does not continue the series with figures of the wrong host.
func (s *Sampler) locate(ctx context.Context) {
	var server, client, dir string
	var port int
	if err := s.conn.QueryRow(ctx, placeSQL).Scan(&server, &client, &port, &dir); err != nil {
		s.o.Log.Warn("could not determine whether the primary runs on this host", "error", err)
		return // the next session retries
	}
	h := s.host
	h.located = true
	h.remote = !here(s.conn.PgConn().Conn(), server, client, port)
	h.data = ""
	if !h.remote && holdsData(dir) {
		h.data = dir
	}
	s.mu.Lock()
	s.data = h.data
	s.mu.Unlock()
	s.endSearch()
}

// holdsData reports whether a folder here is a server's data directory, as far as the agent may see. In a container of
// its own the agent can have an empty one at the primary's path.
func holdsData(dir string) bool {
	if _, err := os.Stat(dir); err != nil {
		return false
	}
	_, err := os.Stat(filepath.Join(dir, "PG_VERSION"))
	return err == nil || errors.Is(err, fs.ErrPermission)
}

// searchFor is how long LogFree waits after the start for the primary to be located.
const searchFor = time.Minute

// LogFree is the free space on the disk of the primary's log; known is false if that is on another host, or where the
// agent may not look. The log can have a disk of its own, so that of the data says nothing.
func (s *Sampler) LogFree(ctx context.Context) (bytes int64, known bool) {
	select {
	case <-s.searched:
	case <-ctx.Done():
		return 0, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var st syscall.Statfs_t
	if s.data == "" || syscall.Statfs(filepath.Join(s.data, "pg_wal"), &st) != nil {
		return 0, false
	}
	return int64(st.Bavail) * st.Bsize, true
}

// here reports whether the server of a session is on this host: reached through a Unix socket, or directly at one of
// our addresses. Behind a tunnel, a pooler or NAT the server sees a different client address.
func here(conn net.Conn, server, client string, port int) bool {
	if server == "" {
		return conn.RemoteAddr().Network() == "unix"
	}
	host, own, err := net.SplitHostPort(conn.LocalAddr().String())
	if err != nil || own != strconv.Itoa(port) || !net.ParseIP(host).Equal(net.ParseIP(client)) {
		return false
	}
	at := net.ParseIP(server)
	if at.IsLoopback() {
		return true
	}
	addresses, _ := net.InterfaceAddrs()
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && n.IP.Equal(at) {
			return true
		}
	}
	return false
}
