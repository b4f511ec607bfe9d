package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/restore"
)

func (s *server) CopyFrom(ctx context.Context, original string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.copy(ctx, original, (*server).backup)
}

// CopyWithout is like CopyFrom for a new server, but leaves out some relations and directories; see postgres.Copy.
func (h *Host) CopyWithout(ctx context.Context, original, name string, omitted []string) error {
	s := h.server(name)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.copied = &postgres.Copy{Dir: s.dir(), Omitted: map[string]bool{}}
	for _, path := range omitted {
		s.copied.Omitted[path] = true
	}
	return s.copy(ctx, original, (*server).backup)
}

func (s *server) PrepareCopy(ctx context.Context, original string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.copied == nil { // in a pod, a canceled call can arrive after Remove
		return fmt.Errorf("prepare %q: %w", s.dir(), fs.ErrNotExist)
	}
	return s.copy(ctx, original, (*server).copyWithoutBackup)
}

// copy creates or updates the server's files. If the original is running, copyOnline copies it. The caller holds s.mu.
func (s *server) copy(ctx context.Context, name string,
	copyOnline func(*server, context.Context, *postgres.Server, *postgres.Copy) error) error {
	isUnusedCopy := s.copied != nil && s.started.Load() == nil
	if _, err := os.Stat(s.dir()); err == nil && !isUnusedCopy {
		return fmt.Errorf("copy to %q: %w", s.dir(), fs.ErrExist)
	}

	s.copied = cmp.Or(s.copied, &postgres.Copy{Dir: s.dir()})
	if err := s.copied.Begin(); err != nil {
		return err
	}

	original := s.host.server(name)
	if p := original.started.Load(); p != nil && p.Running() {
		return copyOnline(original, ctx, p.Server, s.copied)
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
	return pg.Clone(ctx, s.copied)
}

func (s *server) TakeFiles(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute) // a killed server keeps its shared memory
	defer cancel()
	s.mu.Lock()
	defer s.mu.Unlock()
	used := s.host.server(name)
	used.mu.Lock()
	defer used.mu.Unlock()

	copied := cmp.Or(used.copied, &postgres.Copy{})
	if err := used.discardProcesses(ctx); err != nil {
		return err
	}
	if _, err := os.Stat(used.path("postmaster.pid")); err == nil { // a backend that has outlived its postmaster prevents a start
		return fmt.Errorf("a process may still use the files of server %q", name)
	}
	if err := os.Rename(used.dir(), s.dir()); err != nil {
		return err
	}
	copied.Dir = s.dir()
	s.copied = copied
	return nil
}

// backup copies the files with PostgreSQL's low-level backup API. A temporary slot retains the WAL that the copy needs
// in case another checkpoint occurs meanwhile.
func (s *server) backup(ctx context.Context, pg *postgres.Server, to *postgres.Copy) error {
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
	err = pg.CloneFiles(ctx, to)
	var label string
	if e := c.QueryRow(ctx, "SELECT labelfile FROM "+stop).Scan(&label); e != nil || err != nil {
		return errors.Join(err, e)
	}
	return pg.CloneWAL(ctx, to, label)
}

// copyWithoutBackup saves the two WAL segments that a backup fills. Its empty label keeps the copy from starting.
func (s *server) copyWithoutBackup(ctx context.Context, pg *postgres.Server, to *postgres.Copy) error {
	if err := s.Exec(ctx, inside.Owner, "postgres", "CHECKPOINT"); err != nil { // see postgres.Copy.Begin
		return err
	}
	if err := pg.CloneFiles(ctx, to); err != nil {
		return err
	}
	return pg.CloneWAL(ctx, to, "")
}
