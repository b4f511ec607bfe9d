package postgres

import (
	"context"
	"os"
	"path/filepath"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
)

// StandbySignal is the file that makes a server start as a standby. PostgreSQL removes it on promotion.
const StandbySignal = "standby.signal"

// StandbyMinimums lists the settings that a hot standby must not set lower than its primary. With a lower value, replay
// would pause while incoming WAL fills the disk.
var StandbyMinimums = []string{"max_connections", "max_worker_processes", "max_wal_senders", "max_prepared_transactions",
	"max_locks_per_transaction"}

// ReadStandbyMinimums reads a server's values of StandbyMinimums.
func ReadStandbyMinimums(ctx context.Context, conn *pgx.Conn) (map[string]string, error) {
	return catalog.Map[string, string](ctx, conn, "SELECT name, setting FROM pg_settings WHERE name = ANY ($1)", StandbyMinimums)
}

// AllowTablespaces sets whether a server may create tablespace links. A standby on the primary's host must not: WAL
// records contain tablespace paths, so both servers would write to the same files. Such a standby stops when it replays
// CREATE TABLESPACE.
func (c *Control) AllowTablespaces(may bool) error {
	dir := filepath.Join(c.dir, "pg_tblspc")
	st, err := os.Stat(dir)
	if err != nil {
		return err
	}
	const write = 0o200
	mode := st.Mode().Perm() &^ write
	if may {
		mode |= write
	}
	return os.Chmod(dir, mode)
}
