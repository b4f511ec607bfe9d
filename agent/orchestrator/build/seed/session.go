package seed

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
)

//go:embed sql
var sqlFiles embed.FS

var sqlFile = catalog.SQLFileReader(sqlFiles)

type session struct {
	*pgx.Conn           // unprivileged; loads tables
	admin     *pgx.Conn // superuser; runs DDL and must not run user-defined code
	partner   *session  // shares the work of runParallel; set only in the main session
}

func connect(ctx context.Context, s Server, database string) (*session, error) {
	admin, err := s.Connect(ctx, database)
	if err != nil {
		return nil, err
	}
	conn, err := s.ConnectToFill(ctx, database)
	if err != nil {
		return nil, errors.Join(err, admin.Close(context.WithoutCancel(ctx)))
	}
	return &session{Conn: conn, admin: admin}, nil
}

// prepare creates the support schema, and configures the session and its partner.
func (s *session) prepare(ctx context.Context, searchPath string) error {
	if err := s.exec(ctx, sqlFile("support")); err != nil {
		return fmt.Errorf("create support schema: %w", err)
	}
	for _, db := range []*session{s, s.partner} {
		if err := db.exec(ctx, sqlFile("session")); err != nil {
			return fmt.Errorf("configure session: %w", err)
		}
		if err := restore.SetSearchPath(ctx, db.PgConn(), searchPath); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) close(ctx context.Context) {
	s.admin.Close(context.WithoutCancel(ctx))
	s.Close(context.WithoutCancel(ctx))
}

func (s *session) exec(ctx context.Context, sql string) error {
	return restore.Exec(ctx, s.PgConn(), sql)
}

// row runs a query for one row. args are formatted into sql with fmt.Sprintf.
func (s *session) row(ctx context.Context, sql string, args ...any) pgx.Row {
	return s.QueryRow(ctx, fmt.Sprintf(sql, args...), pgx.QueryExecModeExec) // one round trip
}

// scan is like row, and reads one value.
func (s *session) scan(ctx context.Context, to any, sql string, args ...any) error {
	return s.row(ctx, sql, args...).Scan(to)
}

// execf is like exec, and formats args into sql.
func (s *session) execf(ctx context.Context, sql string, args ...any) error {
	return s.exec(ctx, fmt.Sprintf(sql, args...))
}

// nextXID returns a transaction ID that is above the xmin of all existing rows and below that of all later ones.
func (s *session) nextXID(ctx context.Context) (xid int64, err error) {
	err = s.scan(ctx, &xid, "SELECT pg_current_xact_id()::text::bigint")
	return xid, err
}

func each(ctx context.Context, conn *pgx.Conn, sql string, into []any, visit func()) error {
	rows, _ := conn.Query(ctx, sql) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, into, func() error { visit(); return nil })
	return err
}

// serverError returns the error that the server reported, or nil if err is nil or has another cause.
func serverError(err error) *pgconn.PgError {
	e, _ := errors.AsType[*pgconn.PgError](err)
	return e
}

// hasState reports whether the server reported an error with one of the given SQLSTATEs or classes.
func hasState(err error, states ...string) bool {
	e := serverError(err)
	return e != nil && (slices.Contains(states, e.Code) || slices.Contains(states, e.Code[:2]))
}
