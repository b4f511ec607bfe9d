package successor

import (
	"context"
	"errors"
	"fmt"

	"foreshadow/agent/postgres/conninfo"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// eachDatabase visits all databases of the primary that the agent may connect to, but no templates: while we were in one,
// nobody could create a database. One that refuses the connection, or was just dropped, is passed over.
func (k *Keeper) eachDatabase(ctx context.Context, visit func(name string, conn *pgx.Conn) error) error {
	conn, err := session(ctx, k.opts.DSN)
	if err != nil {
		return fmt.Errorf("connect to the primary: %w", err)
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
		conn, err := session(ctx, conninfo.With(k.opts.DSN, "dbname", name))
		if refusal := (*pgconn.PgError)(nil); errors.As(err, &refusal) {
			k.opts.Log.Warn("a database refuses the agent, so that a successor is not compared with it", "database", name,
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

func (k *Keeper) inDatabase(ctx context.Context, dsn, name string, visit func(name string, conn *pgx.Conn) error) error {
	conn, err := session(ctx, dsn)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return visit(name, conn)
}
