package conninfo

import (
	"context"
	"maps"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Reader runs each query in a separate read-only transaction, with settings that end with that transaction. It leaves
// no settings or prepared statements in the session, so it is safe behind a pooler in transaction mode.
type Reader struct {
	conn  *pgx.Conn
	setup string
}

// OpenReader connects to a server. Its queries run with the same settings as those of Session.
func OpenReader(ctx context.Context, dsn string, settings Settings) (*Reader, error) {
	cfg, err := Session(dsn, settings)
	if err != nil {
		return nil, err
	}
	cfg.AfterConnect, cfg.DefaultQueryExecMode = nil, pgx.QueryExecModeExec
	local := Settings{"transaction_read_only": "on", "DateStyle": "ISO", "standard_conforming_strings": "on"}
	maps.Copy(local, settings)
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &Reader{conn, local.sql(false, true)}, nil
}

// Query sends the settings and the query as one batch, which the server runs as one transaction. Both carry
// the mark Own, because a report may run under any role.
func (r *Reader) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	var batch pgx.Batch
	batch.Queue(r.setup + " " + Own)
	batch.Queue(strings.TrimRight(sql, "; \n")+"\n"+Own, args...)
	results := r.conn.SendBatch(ctx, &batch)
	_, _ = results.Exec() // Query returns the same error
	rows, err := results.Query()
	if err != nil {
		_ = results.Close()
	}
	return batchRows{rows, results}, err
}

// QueryRow is like Query for a single row.
func (r *Reader) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	rows, _ := r.Query(ctx, sql, args...) // Scan returns the error
	return firstRow{rows}
}

// PgConn returns the underlying connection.
func (r *Reader) PgConn() *pgconn.PgConn { return r.conn.PgConn() }

// Close ends the session.
func (r *Reader) Close() { _ = r.conn.Close(context.Background()) }

type batchRows struct {
	pgx.Rows
	batch pgx.BatchResults
}

func (r batchRows) Close() {
	r.Rows.Close()
	_ = r.batch.Close()
}

type firstRow struct{ rows pgx.Rows }

func (r firstRow) Scan(into ...any) error {
	_, err := pgx.CollectOneRow(r.rows, func(row pgx.CollectableRow) (any, error) { return nil, row.Scan(into...) })
	return err
}
