package local

import (
	"context"
	"errors"
	"fmt"
	"time"

	"foreshadow/agent/orchestrator/inside"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/restore"
)

// Lease is the use of a server on this host by the agent itself, with its files and processes. Release must be called.
type Lease struct {
	*Server
	Name, Source string    // the instance, which is also its database, and the database that it was made of
	Horizon      time.Time // zero for an instance of now or of the past
	Load         float64   // by which factor the instance's forecast load is to be multiplied
	Empty        bool      // it has plans, but no rows
	Release      func()
}

// Use is what needs neither files nor processes.
func (l *Lease) Use() *inside.Lease {
	return &inside.Lease{Server: l.Server.Server, Name: l.Name, Source: l.Source, Horizon: l.Horizon, Load: l.Load,
		Empty: l.Empty, SocketDir: l.SocketDir(), PID: l.PID(), Release: l.Release}
}

// SocketDir is the host to connect to.
func (s *Server) SocketDir() string { return s.pg.SocketDir() }

// DataDir has the server's files.
func (s *Server) DataDir() string { return s.opts.Dir }

// Clock is the clock that the server runs with.
func (s *Server) Clock() postgres.Clock { return s.opts.Clock }

// Size is the disk usage of its files.
func (s *Server) Size(context.Context) (int64, error) { return Size(s.opts.Dir) }

// Kill ends the server as a crash would. Start recovers it.
func (s *Server) Kill() error { return s.pg.Kill() }

// Freeze suspends all of its processes but one, so that this one can tell a state that nothing changes any more; see
// postgres.Server.
func (s *Server) Freeze(but int) (thaw func()) { return s.pg.Freeze(but) }

// Copy makes and starts a second server with the same data and clock, while this one goes on. Remove cleans up after
// a failure.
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

// backup copies the files as PostgreSQL's low-level interface for base backups asks. The slot, which ends with the
// session, keeps the log that the copy needs when another checkpoint comes meanwhile.
func (s *Server) backup(ctx context.Context, dir string) error {
	c, err := s.Connect(ctx, "postgres")
	if err != nil {
		return err
	}
	defer c.Close(context.WithoutCancel(ctx))
	start, stop := "pg_backup_start('copy', true)", "pg_backup_stop(false)"
	if s.pg.Version() < 15 {
		start, stop = "pg_start_backup('copy', true, false)", "pg_stop_backup(false, false)"
	}
	const slot = "SELECT pg_create_physical_replication_slot('copy_' || pg_backend_pid(), true, true)"
	if err := restore.Exec(ctx, c.PgConn(), slot+"; SELECT "+start); err != nil {
		return err
	}
	err = s.pg.CloneFiles(dir)
	var label string
	if e := c.QueryRow(ctx, "SELECT labelfile FROM "+stop).Scan(&label); e != nil || err != nil {
		return errors.Join(err, e)
	}
	return s.pg.CloneLog(dir, label)
}
