package conninfo

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Settings are run-time parameters of a session by name. Timeouts that are not among them are off.
type Settings map[string]string

// connectTimeout is for a server that accepts a connection and does not answer.
const connectTimeout = 10 * time.Second

// timeouts can end a session or its statements. Older servers lack some of them.
var timeouts = []string{
	"statement_timeout", "lock_timeout", "idle_in_transaction_session_timeout", "idle_session_timeout",
	"transaction_timeout",
}

// considerate are settings with which a session spares the primary. Compiling takes longer than reading the catalog of
// 10,000 tables, which the planner's estimates of cost would have compiled. When the agent's host is gone, or the agent
// reads nothing for two minutes, the session ends: its locks and snapshots would last for hours otherwise.
var considerate = Settings{
	"jit": "off", "max_parallel_workers_per_gather": "0",
	"tcp_keepalives_idle": "10", "tcp_keepalives_interval": "5", "tcp_keepalives_count": "4", "tcp_user_timeout": "2min",
}

// track is set to none in the sessions of a superuser, the only role that may set it. The application may use the same
// superuser, and pg_stat_statements could not tell its load from the agent's. Other roles are left out by the sampler.
const track = "pg_stat_statements.track"

// Options are the same settings for PostgreSQL's own programs, at the end of PGOPTIONS.
func Options(superuser bool) (text string) {
	if superuser {
		text = " -c " + track + "=none"
	}
	for _, name := range slices.Sorted(maps.Keys(considerate)) {
		text += " -c " + name + "=" + considerate[name]
	}
	return text
}

// Session reads a connection string for the agent's own sessions on a primary. They get the settings whatever the
// string, the role and the database say. These are set after connecting, not in the startup message, so that an older
// server can ignore those that it lacks.
func Session(dsn string, settings Settings) (*pgx.ConnConfig, error) {
	cfg, err := Parse(dsn)
	if err != nil {
		return nil, err
	}
	if name, ok := settings["application_name"]; ok {
		cfg.RuntimeParams["application_name"] = name // shown in the primary's log of connections
	}
	cfg.ConnectTimeout = cmp.Or(cfg.ConnectTimeout, connectTimeout)
	cfg.AfterConnect = func(ctx context.Context, c *pgconn.PgConn) error {
		if _, err := c.Exec(ctx, settings.sql(cfg.RuntimeParams["replication"] != "")).ReadAll(); err != nil {
			return fmt.Errorf("set session parameters: %w", err)
		}
		return nil
	}
	return cfg, nil
}

// sql is one statement: before PostgreSQL 15 a replication session takes no more at a time. Such a session has
// wal_sender_timeout, and may leave changes unread for longer.
func (s Settings) sql(replication bool) string {
	all := Settings{
		"client_encoding": "UTF8",                // the default is the database's
		"search_path":     "pg_catalog, pg_temp", // functions and operators that users make must not run as the agent
		"row_security":    "off",                 // nor those of their policies: such tables are refused
		track:             "none",
	}
	for _, name := range timeouts {
		all[name] = "0"
	}
	maps.Copy(all, considerate)
	if replication {
		delete(all, "tcp_user_timeout")
	}
	maps.Copy(all, s)
	var rows []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		rows = append(rows, fmt.Sprintf("('%s', '%s')", name, strings.ReplaceAll(all[name], "'", "''")))
	}
	return "SELECT pg_catalog.count(pg_catalog.set_config(name, value, false)) FROM (VALUES " + strings.Join(rows, ", ") +
		") s (name, value) WHERE pg_catalog.current_setting(name, true) IS NOT NULL" +
		" AND (name OPERATOR(pg_catalog.<>) '" + track + "' OR pg_catalog.current_setting('is_superuser')::pg_catalog.bool)"
}
