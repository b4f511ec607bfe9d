package successor

import (
	"context"
	"errors"
	"fmt"

	"foreshadow/agent/postgres/conninfo"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// eachDatabase visits the primary's databases that the agent may connect to. It skips templates, because a connection
// to one blocks CREATE DATABASE. It also skips databases that reject the connection or were just dropped.
func (src source) eachDatabase(ctx context.Context, visit func(name string, conn *pgx.Conn) error) error {
	conn, err := src.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	rows, err := conn.Query(ctx, "SELECT datname::text FROM pg_database WHERE datallowconn AND NOT datistemplate "+
		"AND has_database_privilege(oid, 'CONNECT') ORDER BY 1")
	if err != nil {
		return err
	}
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return err
	}
	for _, name := range names {
		conn, err := session(ctx, conninfo.With(src.dsn, "dbname", name))
		if refusal := (*pgconn.PgError)(nil); errors.As(err, &refusal) {
			src.log.Warn("could not connect to a database; it is not compared with the successor", "database", name,
				"error", refusal.Message)
			continue
		}
		if err == nil {
			err = visit(name, conn)
			_ = conn.Close(context.WithoutCancel(ctx))
		}
		if err != nil {
			return fmt.Errorf("database %q: %w", name, err)
		}
	}
	return nil
}
