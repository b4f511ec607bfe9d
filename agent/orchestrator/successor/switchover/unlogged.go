package switchover

import (
	"context"
	_ "embed"
	"errors"
	"fmt"

	"foreshadow/agent/postgres/conninfo"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

//go:embed unlogged.sql
var unloggedSQL string

// noteUnlogged reports the unlogged tables of every database, which are empty on a standby.
func (s *Switcher) noteUnlogged(ctx context.Context, conn *pgx.Conn, p *Plan) error {
	rows, err := conn.Query(ctx, "SELECT datname::text FROM pg_database WHERE datallowconn AND NOT datistemplate ORDER BY 1")
	if err != nil {
		return err
	}
	databases, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return err
	}
	for _, database := range databases {
		tables, err := s.unlogged(ctx, database)
		refusal := (*pgconn.PgError)(nil)
		switch {
		case errors.As(err, &refusal):
			p.Notes = append(p.Notes, fmt.Sprintf("unlogged tables of database %s, where the agent may not look for any, will be empty",
				database))
		case err != nil:
			return fmt.Errorf("look for unlogged tables in database %q: %w", database, err)
		case tables != "":
			p.Notes = append(p.Notes, fmt.Sprintf("unlogged tables of database %s will be empty: %s", database, tables))
		}
	}
	return nil
}

func (s *Switcher) unlogged(ctx context.Context, database string) (tables string, err error) {
	conn, err := connect(ctx, conninfo.With(s.o.DSN, "dbname", database))
	if err != nil {
		return "", err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	err = conn.QueryRow(ctx, unloggedSQL).Scan(&tables)
	return tables, err
}
