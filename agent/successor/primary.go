package successor

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"foreshadow/agent/postgres/catalog"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// primary holds the properties of the primary that affect a successor. Sizes are in bytes.
type primary struct {
	version                      string
	major                        int
	standby, replicates, reads   bool
	walLevel                     string
	senders, slots               int // number still free
	slotTaken                    bool
	tablespaces, managed         string
	size                         int64
	synchronous                  string
	maxWAL                       int64
	sharedBuffers, expectedCache int64
	dataDir, hbaFile, identFile  string
	local                        bool // runs on this host
	hugePages                    string
}

// source is the agent's access to the primary. It is immutable.
type source struct {
	dsn      string // with the password
	role     string // the agent's role
	database string
	log      *slog.Logger
}

func (src source) connect(ctx context.Context) (*pgx.Conn, error) {
	conn, err := session(ctx, src.dsn)
	if err != nil {
		return nil, fmt.Errorf("connect to the primary: %w", err)
	}
	return conn, nil
}

//go:embed primary.sql
var primarySQL string

// readPrimary reads the properties that a plan needs. slot is the name of the planned slot.
func (src source) readPrimary(ctx context.Context, conn *pgx.Conn, slot string) (p primary, err error) {
	var pid int
	err = conn.QueryRow(ctx, primarySQL, slot).Scan(&p.version, &p.major, &p.standby, &p.replicates, &p.reads, &p.walLevel,
		&p.senders, &p.slots, &p.slotTaken, &p.tablespaces, &p.managed, &p.size, &p.synchronous, &p.maxWAL,
		&p.sharedBuffers, &p.expectedCache, &p.dataDir, &p.hbaFile, &p.identFile, &pid, &p.hugePages)
	if pg := (*pgconn.PgError)(nil); errors.As(err, &pg) && pg.Code == sqlerr.InsufficientPrivilege {
		return p, sqlerr.New(sqlerr.InsufficientPrivilege, "role %q may not read the primary's settings and sizes", src.role).
			WithHint("On the primary: GRANT pg_monitor TO %s;", quote.Ident(src.role))
	}
	if err != nil {
		return p, fmt.Errorf("read the primary's settings: %w", err)
	}
	p.local = isBackend(pid, conn.Config().User, conn.Config().Database)
	return p, nil
}

// isBackend reports whether local process pid is a backend for this role and database. If the primary is remote, pid
// belongs to some other local process.
func isBackend(pid int, role, database string) bool {
	title, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return err == nil && strings.HasPrefix(string(title), "postgres: ") &&
		strings.Contains(string(title), " "+role+" "+database+" ")
}

func (p *primary) validate(role, slot string) error {
	name := quote.Ident(role)
	switch {
	case p.managed != "":
		return sqlerr.New(sqlerr.FeatureNotSupported, "a managed service does not let its data directory be copied").
			WithDetail("Role %q exists on the primary.", p.managed).
			WithHint("Let the service make a larger replica, and use foreshadow.volume_forecast for its size.")
	case p.standby:
		return sqlerr.New(sqlerr.ObjectNotInState, "the server in source.dsn is a standby").
			WithHint("Name the primary, or all servers: host=a,b target_session_attrs=read-write.")
	case !p.replicates:
		return sqlerr.New(sqlerr.InsufficientPrivilege, "role %q lacks the REPLICATION attribute", role).
			WithHint("On the primary: ALTER ROLE %s REPLICATION;", name)
	case !p.reads:
		return sqlerr.New(sqlerr.InsufficientPrivilege, "role %q may not read all settings and statistics", role).
			WithHint("On the primary: GRANT pg_monitor TO %s;", name)
	case p.walLevel == "minimal":
		return sqlerr.New(sqlerr.ObjectNotInState, "wal_level is minimal, which does not support standbys").
			WithHint("On the primary: ALTER SYSTEM SET wal_level = 'logical'; then restart it.")
	case p.senders < 2:
		return sqlerr.New(sqlerr.ConfigurationLimit, "the primary has %d free WAL senders; a build needs 2", p.senders).
			WithHint("Raise max_wal_senders on the primary and restart it.")
	case p.slotTaken:
		return sqlerr.New(sqlerr.DuplicateObject, "replication slot %q exists already on the primary", slot).
			WithHint("Choose another name, or, if the slot is unused: SELECT pg_drop_replication_slot('%s');", slot)
	case p.slots < 1:
		return sqlerr.New(sqlerr.ConfigurationLimit, "all replication slots of the primary are in use").
			WithHint("Raise max_replication_slots on the primary and restart it.")
	case p.tablespaces != "":
		return p.refuseTablespaces()
	case slices.ContainsFunc(strings.FieldsFunc(p.synchronous, func(r rune) bool { return strings.ContainsRune("(), ", r) }),
		func(s string) bool { s = strings.Trim(s, `"`); return s == "*" || strings.EqualFold(s, slot) }):
		return sqlerr.New(sqlerr.ObjectNotInState, "synchronous_standby_names includes the successor, so commits would wait for it "+
			"whenever it restarts").WithHint("Name your other standbys in synchronous_standby_names, and not *.")
	}
	return nil
}

// refuseTablespaces also applies to tablespaces created after the build; see postgres.Control.AllowTablespaces.
func (p *primary) refuseTablespaces() error {
	if p.tablespaces == "" {
		return nil
	}
	return sqlerr.New(sqlerr.FeatureNotSupported, "the primary has user-defined tablespaces, which successors do not support").
		WithDetail("The tablespaces are %s.", p.tablespaces).WithHint("Move their tables to pg_default and drop them.")
}

// replication runs commands on a physical replication connection and returns the first row of each. Settings of roles,
// databases and the connection string do not apply to that connection.
func (src source) replication(ctx context.Context, commands ...string) ([][]string, error) {
	cfg, err := conninfo.Parse(src.dsn)
	if err != nil {
		return nil, err
	}
	cfg.RuntimeParams = map[string]string{"replication": "true", "application_name": "foreshadow successor"}
	if cfg.ValidateConnect != nil { // pgx validates with SQL, which a replication connection rejects
		cfg.ValidateConnect = func(_ context.Context, c *pgconn.PgConn) error {
			if c.ParameterStatus("in_hot_standby") == "on" {
				return errors.New("it is a standby")
			}
			return nil
		}
	}

	conn, err := pgconn.ConnectConfig(ctx, &cfg.Config)
	if pg := (*pgconn.PgError)(nil); errors.As(err, &pg) && pg.Code == sqlerr.InvalidAuthorization {
		return nil, sqlerr.New(sqlerr.InvalidAuthorization, "the primary refuses a replication connection of role %q", src.role).
			WithDetail("The primary reported: %s.", pg.Message).
			WithHint("Add a line to its pg_hba.conf and reload it: host replication %s ADDRESS-OF-THIS-HOST/32 scram-sha-256, "+
				"or for a socket: local replication %[1]s scram-sha-256.", src.role)
	}
	if err != nil {
		return nil, fmt.Errorf("open a replication connection: %w", err)
	}
	defer conn.Close(context.WithoutCancel(ctx))

	var out [][]string
	for _, command := range commands {
		results, err := conn.Exec(ctx, command).ReadAll()
		if err == nil && (len(results) == 0 || len(results[0].Rows) == 0) {
			err = errors.New("no answer")
		}
		if err != nil {
			return nil, fmt.Errorf("%s in a replication connection: %w", command, err)
		}
		var row []string
		for _, v := range results[0].Rows[0] {
			row = append(row, string(v))
		}
		out = append(out, row)
	}
	return out, nil
}

// identify returns the primary's system identifier, which also proves that a standby can connect.
func (src source) identify(ctx context.Context) (string, error) {
	rows, err := src.replication(ctx, "IDENTIFY_SYSTEM")
	if err != nil {
		return "", err
	}
	return rows[0][0], nil
}

// eachDatabase visits the primary's databases that the agent may connect to. It skips templates, because a connection
// to one blocks CREATE DATABASE. It also skips databases that reject the connection or were just dropped.
func (src source) eachDatabase(ctx context.Context, visit func(name string, conn *pgx.Conn) error) error {
	conn, err := src.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	names, err := catalog.Values[string](ctx, conn, "SELECT datname::text FROM pg_database WHERE datallowconn "+
		"AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT') ORDER BY 1")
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
