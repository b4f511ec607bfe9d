package postgres

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"
)

// StandbySignal is the file that makes a server start as a standby. PostgreSQL removes it on promotion.
const StandbySignal = "standby.signal"

// StandbyMinimums lists the settings that a hot standby must not set lower than its primary. With a lower value, replay
// would pause while incoming WAL fills the disk.
var StandbyMinimums = []string{"max_connections", "max_worker_processes", "max_wal_senders", "max_prepared_transactions",
	"max_locks_per_transaction"}

// ReadStandbyMinimums reads a server's values of StandbyMinimums.
func ReadStandbyMinimums(ctx context.Context, conn *pgx.Conn) (map[string]string, error) {
	return QuerySettings(ctx, conn,
		"SELECT name, setting FROM pg_settings WHERE name IN ('"+strings.Join(StandbyMinimums, "', '")+"')")
}

// QuerySettings runs a query that returns names and values.
func QuerySettings(ctx context.Context, conn *pgx.Conn, sql string) (map[string]string, error) {
	rows, err := conn.Query(ctx, sql)
	if err != nil {
		return nil, err
	}
	all := map[string]string{}
	var name, value string
	_, err = pgx.ForEachRow(rows, []any{&name, &value}, func() error { all[name] = value; return nil })
	return all, err
}
