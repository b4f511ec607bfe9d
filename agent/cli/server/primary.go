package server

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/restore"
	deployed "foreshadow/deploy/sql"
	"foreshadow/sql/quote"
)

// primary is the temporary primary of foreshadow dev.
type primary struct {
	server   *postgres.Server
	database string
}

// startPrimary creates or reopens a primary under dir. It runs the SQL files only in a new one.
func startPrimary(ctx context.Context, dir, database string, files []string, out io.Writer, log *slog.Logger) (*primary, error) {
	// Loads refuse to run on a server that could be the primary, so its family must differ from that of instances.
	options := postgres.Options{Dir: filepath.Join(dir, "primary"), Family: "primary", Log: log, Settings: map[string]string{
		"wal_level": "logical", "max_wal_senders": "10", "max_replication_slots": "10", "shared_preload_libraries": "pg_stat_statements",
		"max_connections": "100", "shared_buffers": "256MB", "max_wal_size": "2GB",
		"log_min_messages": "fatal",
	}}
	_, err := os.Stat(filepath.Join(options.Dir, "PG_VERSION"))
	isNew := err != nil
	var server *postgres.Server
	if isNew {
		server, err = postgres.Create(ctx, options)
	} else {
		server, err = postgres.Open(options)
	}
	if err != nil {
		return nil, err
	}
	if err := server.Start(ctx); err != nil {
		return nil, err
	}

	p := &primary{server: server, database: database}
	fmt.Fprintf(out, "primary host=%s port=%d user=postgres dbname=%s\n", server.SocketDir(), server.Port(), database)
	if isNew {
		err = p.fill(ctx, files, out)
	}
	if err != nil {
		_ = server.Stop(context.WithoutCancel(ctx), true)
		return nil, err
	}
	return p, nil
}

// stop stops the server, even if another process has restarted it, as a switchover does.
func (p *primary) stop(ctx context.Context) error {
	err := p.server.Stop(ctx, true)
	control, failed := postgres.NewControl(p.server.BinDir(), p.server.Dir(), "")
	if failed == nil && control.Running() {
		failed = control.Kill()
	}
	return errors.Join(err, failed)
}

//go:embed primary.sql
var primarySQL string

// fill creates the database, runs the files with psql, and creates the role that the agent uses.
func (p *primary) fill(ctx context.Context, files []string, out io.Writer) error {
	if err := p.exec(ctx, "postgres", "CREATE DATABASE "+quote.Ident(p.database)); err != nil {
		return err
	}
	for _, file := range files {
		start := time.Now()
		f, err := os.Open(file)
		if err != nil {
			return fmt.Errorf("open SQL file: %w", err)
		}
		cmd := p.server.Command(ctx, "psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", "-d", p.database)
		cmd.Stdin = f // the server's OS user may not be able to open the file
		text, err := cmd.CombinedOutput()
		f.Close()
		if err != nil {
			return fmt.Errorf("run %s: %w\n%s", file, err, text)
		}
		fmt.Fprintf(out, "ran %s in %.1f s\n", file, time.Since(start).Seconds())
	}
	return p.exec(ctx, p.database, primarySQL, deployed.PublicationTrigger)
}

func (p *primary) exec(ctx context.Context, database string, statements ...string) error {
	conn, err := pgx.Connect(ctx, p.server.DSN(postgres.Superuser, database))
	if err != nil {
		return fmt.Errorf("connect to the temporary primary: %w", err)
	}
	defer func() { _ = conn.Close(ctx) }()
	if err := restore.Exec(ctx, conn.PgConn(), statements...); err != nil {
		return fmt.Errorf("prepare the temporary primary: %w", err)
	}
	return nil
}
