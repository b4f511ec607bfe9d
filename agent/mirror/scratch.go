package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/restore"
	deployed "foreshadow/deploy/sql"
	"foreshadow/sql/quote"
)

// scratchRole runs the scripts. It is not a superuser.
const scratchRole = "foreshadow_scratch"

// Scratch is a disposable copy of a database that a script may change freely. Close drops it, even if it is in use.
type Scratch struct {
	server      privateServer
	admin, name string
	settings    map[string]string
	conn        *pgconn.PgConn // runs the script; nil before its first statement
	roles       []string       // created by the script
	roleLock    *pgconn.PgConn // serializes scripts that create roles, which are server-wide
	release     func()
}

// PrepareScratch turns a database into a template for scratch copies; the database must not be in use. admin is the
// server's superuser. triggers is true if the primary has the event triggers that allow schema changes of published
// tables.
func PrepareScratch(ctx context.Context, server *postgres.Server, admin, database string, triggers bool) error {
	conn, err := privateServer{server}.connectAdmin(ctx, admin, database)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if err := restore.Exec(ctx, conn, sqlFile("lockdown")+sqlFile("scratch")); err != nil {
		return fmt.Errorf("make %q a template for scratch databases: %w", database, err)
	}
	return Publish(ctx, conn, triggers)
}

// Publish publishes every table of a database, as the agent does on the primary. Unless triggers is set, some schema
// changes of published tables then fail, as they would on the primary.
func Publish(ctx context.Context, conn *pgconn.PgConn, triggers bool) error {
	for sql := range strings.SplitSeq(strings.TrimSpace(deployed.Publication), `\gexec`) {
		statements, err := query(ctx, conn, sql)
		if err == nil {
			err = restore.Exec(ctx, conn, statements...)
		}
		if err != nil {
			return fmt.Errorf("publish the tables of a scratch database: %w", err)
		}
	}
	if triggers {
		return restore.Exec(ctx, conn, deployed.PublicationTrigger)
	}
	return nil
}

// OpenScratch creates a copy of a template. settings are the session settings for the script.
func OpenScratch(
	ctx context.Context, server *postgres.Server, admin, template, name string, settings map[string]string,
) (*Scratch, error) {
	s := &Scratch{server: privateServer{server}, admin: admin, name: name, settings: settings, release: func() {}}
	create := "CREATE DATABASE " + quote.Ident(name) + " TEMPLATE " + quote.Ident(template) + " OWNER " + scratchRole
	if err := s.asAdmin(ctx, create, s.replicationRole("SET", " = replica")); err != nil {
		s.Close()
		return nil, fmt.Errorf("create the scratch database: %w", err)
	}
	return s, nil
}

// replicationRole returns the statement that sets or resets session_replication_role for scratchRole, so that the role
// can load rows without triggers and foreign keys. Only a superuser can run it. A superuser must not load the rows
// directly, because constraints, indexes and generated columns may call user-defined functions.
func (s *Scratch) replicationRole(command, value string) string {
	return "ALTER ROLE " + scratchRole + " IN DATABASE " + quote.Ident(s.name) + " " + command +
		" session_replication_role" + value
}

func (s *Scratch) connect(ctx context.Context) (*pgconn.PgConn, error) {
	cfg, err := pgconn.ParseConfig(s.server.DSN(scratchRole, s.name))
	if err != nil {
		return nil, err
	}
	// The copy's tables are small, so the planner would otherwise ignore indexes that the primary uses.
	cfg.RuntimeParams = map[string]string{"default_transaction_read_only": "off", "enable_seqscan": "off"}
	maps.Copy(cfg.RuntimeParams, s.settings)
	return pgconn.ConnectConfig(ctx, cfg)
}

// Fill runs each COPY ... FROM STDIN command with its data, then the statements in after. Call it before the script.
func (s *Scratch) Fill(ctx context.Context, copies [][2]string, after []string) error {
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if len(copies) > 0 {
		if err := s.load(ctx, conn, copies); err != nil {
			return fmt.Errorf("load the scratch database: %w", err)
		}
	}
	for _, sql := range after {
		if err := restore.Exec(ctx, conn, sql); err != nil {
			return fmt.Errorf("load the scratch database: %s: %w", sql, err)
		}
	}
	return nil
}

// load copies rows through conn, with the constraints disabled that the primary's rows may violate.
func (s *Scratch) load(ctx context.Context, conn *pgconn.PgConn, copies [][2]string) error {
	admin, err := s.server.connectAdmin(ctx, s.admin, s.name)
	if err != nil {
		return err
	}
	defer admin.Close(ctx)
	if _, err := query(ctx, admin, sqlFile("scratch_checks"), "false"); err != nil {
		return err
	}
	for _, c := range copies {
		if _, err := conn.CopyFrom(ctx, strings.NewReader(c[1]), c[0]); err != nil {
			return fmt.Errorf("%s: %w", c[0], err)
		}
	}
	_, err = query(ctx, admin, sqlFile("scratch_checks"), "true")
	return err
}

func (s *Scratch) session(ctx context.Context) (*pgconn.PgConn, error) {
	if s.conn != nil {
		return s.conn, nil
	}
	err := s.asAdmin(ctx, s.replicationRole("RESET", ""))
	if err == nil {
		s.conn, err = s.connect(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("connect to the scratch database: %w", err)
	}
	return s.conn, nil
}

// asAdmin runs statements as superuser, each in its own transaction.
func (s *Scratch) asAdmin(ctx context.Context, statements ...string) error {
	conn, err := s.server.connectAdmin(ctx, s.admin, "template1")
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return restore.Exec(ctx, conn, statements...)
}

func (s *Scratch) Exec(ctx context.Context, sql string) error {
	conn, err := s.session(ctx)
	if err != nil {
		return err
	}
	return fromPgError(restore.Exec(ctx, conn, sql))
}

// Query runs a query in the script's session and returns its rows as text.
func (s *Scratch) Query(ctx context.Context, sql string, args ...string) ([][]*string, error) {
	conn, err := s.session(ctx)
	if err != nil {
		return nil, err
	}
	r := conn.ExecParams(ctx, sql, parameters(args), nil, nil, nil).Read()
	out := make([][]*string, len(r.Rows))
	for i, row := range r.Rows {
		out[i] = asText(row)
	}
	return out, fromPgError(r.Err)
}

// Copy runs a COPY ... FROM STDIN of the script with its rows.
func (s *Scratch) Copy(ctx context.Context, sql, data string) error {
	conn, err := s.session(ctx)
	if err != nil {
		return err
	}
	_, err = conn.CopyFrom(ctx, strings.NewReader(data), sql)
	return fromPgError(err)
}

// Role creates an unprivileged role that exists until Close. Other scripts that create roles wait until then.
func (s *Scratch) Role(ctx context.Context, name string) error {
	if s.roleLock == nil {
		conn, err := s.server.connectAdmin(ctx, s.admin, "template1")
		if err != nil {
			return err
		}
		if err := restore.Exec(ctx, conn, "SELECT pg_advisory_lock(1)"); err != nil {
			_ = conn.Close(ctx)
			return fmt.Errorf("wait for another script that creates roles: %w", err)
		}
		s.roleLock = conn
	}
	if err := s.asAdmin(ctx, "CREATE ROLE "+quote.Ident(name)); err != nil {
		return fromPgError(err)
	}
	s.roles = append(s.roles, name)
	return s.asAdmin(ctx, "GRANT "+quote.Ident(name)+" TO "+scratchRole)
}

// Close drops the copy. Anything that cannot be dropped is removed with the server.
func (s *Scratch) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if s.conn != nil {
		_ = s.conn.Close(ctx)
	}
	drop := []string{"DROP DATABASE IF EXISTS " + quote.Ident(s.name) + " WITH (FORCE)"}
	for _, name := range s.roles {
		drop = append(drop, "DROP ROLE "+quote.Ident(name))
	}
	_ = s.asAdmin(ctx, drop...)
	if s.roleLock != nil {
		_ = s.roleLock.Close(ctx)
	}
	s.release()
}

func fromPgError(err error) error {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return err
	}
	out := fromPostgres(e)
	out.Where = "" // may name objects that exist only in the copy
	return out
}
