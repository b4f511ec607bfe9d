package local

import (
	"context"
	_ "embed" // for go:embed
	"fmt"
	"maps"
	"strings"

	"foreshadow/agent/orchestrator/inside"
	"foreshadow/agent/postgres"
	"foreshadow/sql/history"
)

//go:embed restored.sql
var restoredSQL string

// restoredSettings holds the settings of a restored server. Hot standby is off because PostgreSQL would otherwise require
// settings as high as those of the original server.
var restoredSettings = map[string]string{
	"hot_standby": "off", "recovery_target_action": "promote", "max_prepared_transactions": "1000",
	"max_logical_replication_workers": "0", "archive_mode": "off", "primary_conninfo": "",
}

// Restore creates a server from the backup that a shell command fetches; see postgres.Restore. The caller must then
// call Start and Adopt, or Remove after a failure.
func Restore(ctx context.Context, o Options, command string) (*Server, error) {
	settings := maps.Clone(restoredSettings)
	maps.Copy(settings, o.Settings)
	o.Settings = settings
	pg, err := postgres.Restore(ctx, o.postgresOptions(), command)
	if err != nil {
		return nil, err
	}
	return newServer(o, pg), nil
}

// Checkpoint returns the LSN of the latest checkpoint of a stopped server.
func (s *Server) Checkpoint(ctx context.Context) (history.LSN, error) {
	f, err := s.ControlFile(ctx)
	return f.Checkpoint, err
}

// Adopt restarts a restored server, adds the role inside.Owner regardless of the backup's superusers, and lets all
// roles log in.
func (s *Server) Adopt(ctx context.Context) error {
	if err := s.processes.Stop(ctx, true); err != nil {
		return err
	}
	cmd := s.Command(ctx, "postgres", "--single", "-D", s.opts.Dir, "template1")
	cmd.Stdin = strings.NewReader("CREATE ROLE " + inside.Owner + " SUPERUSER LOGIN\n")
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("create a role in the restored server: %w", err)
	}
	if err := s.Start(ctx); err != nil {
		return err
	}
	return s.Exec(ctx, inside.Owner, "template1", restoredSQL)
}
