package local

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/restore"
)

func (s *server) CopyFrom(ctx context.Context, name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, err := os.Stat(s.dir()); err == nil {
		return fmt.Errorf("copy to %q: %w", s.dir(), fs.ErrExist)
	}

	original := s.host.server(name)
	if p := original.started.Load(); p != nil && p.Running() {
		return original.backup(ctx, p.Server, s.dir())
	}

	original.mu.Lock() // keeps it stopped
	defer original.mu.Unlock()
	if original.postmaster() != 0 {
		return fmt.Errorf("server %q was started during the copy", name)
	}
	pg, err := postgres.Open(original.options(host.Spec{}))
	if err != nil {
		return err
	}
	return pg.Clone(s.dir())
}

// backup copies the files with PostgreSQL's low-level backup API. A temporary slot retains the WAL that the copy needs
// in case another checkpoint occurs meanwhile.
func (s *server) backup(ctx context.Context, pg *postgres.Server, dir string) error {
	c, err := s.Connect(ctx, "postgres")
	if err != nil {
		return err
	}
	defer c.Close(context.WithoutCancel(ctx))
	start, stop := "pg_backup_start('copy', true)", "pg_backup_stop(false)"
	if pg.Version() < 15 {
		start, stop = "pg_start_backup('copy', true, false)", "pg_stop_backup(false, false)"
	}
	const slot = "SELECT pg_create_physical_replication_slot('copy_' || pg_backend_pid(), true, true)"
	if err := restore.Exec(ctx, c.PgConn(), slot+"; SELECT "+start); err != nil {
		return err
	}
	err = pg.CloneFiles(dir)
	var label string
	if e := c.QueryRow(ctx, "SELECT labelfile FROM "+stop).Scan(&label); e != nil || err != nil {
		return errors.Join(err, e)
	}
	return pg.CloneWAL(dir, label)
}
