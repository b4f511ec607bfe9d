package local

import (
	"context"
	"errors"
	"fmt"

	"foreshadow/agent/orchestrator/inside"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/restore"
)

// Lease gives the agent access to a local server, including its files and processes. The holder must call Release.
type Lease struct {
	*Server
	inside.Details
}

// Use returns the backend-independent part of the lease.
func (l *Lease) Use() *inside.Lease {
	return &inside.Lease{Server: l.Server.Server, Details: l.Details, SocketDir: l.SocketDir(), PID: l.PID()}
}

// DataDir returns the server's data directory.
func (s *Server) DataDir() string { return s.opts.Dir }

// Clock is the clock that the server runs with.
func (s *Server) Clock() postgres.Clock { return s.opts.Clock }

// Size returns the disk usage of the data directory.
func (s *Server) Size(context.Context) (int64, error) { return Size(s.opts.Dir) }

// Copy creates and starts a second server with the same data and clock while s keeps running. After a failure, call
// Remove.
func (s *Server) Copy(ctx context.Context, o Options) (*Server, error) {
	if err := s.backup(ctx, o.Dir); err != nil {
		return nil, fmt.Errorf("copy instance server: %w", err)
	}
	o.Clock = s.opts.Clock
	c, err := Open(o)
	if err != nil {
		return nil, err
	}
	return c, c.Start(ctx)
}

// backup copies the files with PostgreSQL's low-level backup API. A temporary slot retains the WAL that the copy needs
// in case another checkpoint occurs meanwhile.
func (s *Server) backup(ctx context.Context, dir string) error {
	c, err := s.Connect(ctx, "postgres")
	if err != nil {
		return err
	}
	defer c.Close(context.WithoutCancel(ctx))
	start, stop := "pg_backup_start('copy', true)", "pg_backup_stop(false)"
	if s.Version() < 15 {
		start, stop = "pg_start_backup('copy', true, false)", "pg_stop_backup(false, false)"
	}
	const slot = "SELECT pg_create_physical_replication_slot('copy_' || pg_backend_pid(), true, true)"
	if err := restore.Exec(ctx, c.PgConn(), slot+"; SELECT "+start); err != nil {
		return err
	}
	err = s.CloneFiles(dir)
	var label string
	if e := c.QueryRow(ctx, "SELECT labelfile FROM "+stop).Scan(&label); e != nil || err != nil {
		return errors.Join(err, e)
	}
	return s.CloneWAL(dir, label)
}
