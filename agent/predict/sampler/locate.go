package sampler

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"foreshadow/agent/postgres/conninfo"
)

// locate determines whether the primary runs on the agent's host, and where its data is. If the primary is remote, host
// metrics are stored as the agent's, so that after a failover the primary's series do not continue with the wrong
// host's data. A server that withholds its address counts as remote.
func (s *Sampler) locate(ctx context.Context, _ *batch) error {
	if s.locatedOn == s.db {
		return nil
	}

	var server, client, dir string
	var port int
	err := s.db.QueryRow(ctx, sqlFile("place")).Scan(&server, &client, &port, &dir)
	if err == nil {
		s.locatedOn = s.db
	} else if !conninfo.Withheld(err) {
		return err
	}

	h := s.host
	h.located = true
	h.remote = err != nil || !isLocal(s.db.PgConn().Conn(), server, client, port)
	h.data = ""
	if !h.remote && holdsData(dir) {
		h.data = dir
	}
	s.mu.Lock()
	s.data = h.data
	s.mu.Unlock()
	s.endSearch()
	return err
}

// holdsData reports whether dir appears to be a local PostgreSQL data directory. An agent in a separate container can
// have an empty directory at the primary's path.
func holdsData(dir string) bool {
	if _, err := os.Stat(dir); err != nil {
		return false
	}
	_, err := os.Stat(filepath.Join(dir, "PG_VERSION"))
	return err == nil || errors.Is(err, fs.ErrPermission)
}

// locateTimeout is how long after startup WALFree waits for the primary to be located.
const locateTimeout = time.Minute

// WALFree returns the free space on the primary's WAL disk, which can differ from its data disk. known is false if the
// primary is remote or the directory is inaccessible.
func (s *Sampler) WALFree(ctx context.Context) (bytes int64, known bool) {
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
	return int64(st.Bavail * uint64(st.Bsize)), true
}

// isLocal reports whether a session's server is on this host: reached through a Unix socket, or directly at a local
// address. Behind a tunnel, a pooler or NAT, the server sees a different client address.
func isLocal(conn net.Conn, server, client string, port int) bool {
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
	return slices.ContainsFunc(addresses, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(at)
	})
}
