package mirror

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/restore"
)

// Queries that run on the primary.
var (
	//go:embed activity.sql
	activitySQL string
	//go:embed source_roles.sql
	sourceRoles string
	//go:embed source_members.sql
	sourceMembers string
	//go:embed source_database.sql
	sourceDatabase string
	//go:embed redefined.sql
	redefinedSQL string
)

// source holds the data that a build reads from the primary by SQL; pg_dump reads the rest.
type source struct {
	fingerprints []fingerprint
	roles        []role
	members      []member
	tablespaces  []tablespace
	databases    []database
}

type tablespace struct{ OID, Name string }

// role is a role of the primary, without password and settings.
type role struct {
	oid, name              string
	super, inherit, bypass bool
	signals                bool // has the privileges of pg_signal_backend
}

// member is a role membership. Before PostgreSQL 16, inherit and set are nil, because inheritance is a property of the
// role and every member may SET ROLE.
type member struct {
	group, member string
	admin         bool
	inherit, set  *bool
}

// database holds the properties that pg_dump omits. It is stored as JSON for use after the primary drops the database.
type database struct {
	Name, OID, Owner, Collate, Ctype string
	Provider, Locale, Rules          string // for a collation provider other than libc
	Encoding                         string
	HasACL                           bool
	ACL                              []string      // grantee:privilege, the grantee empty for PUBLIC
	Unreadable                       []string      // relations without SELECT privilege, which pg_dump could not lock
	Locked                           []lockedTable `json:"-"`
	Parts                            [][]string    `json:"-"` // the relations of each pg_dump call; see dumpParts
	Statistics                       string        `json:"-"` // for a dump in parts
	Sizes                            []byte        // for applySizes
	Redefined                        string        `json:",omitempty"` // see redefined.sql
	Comment                          string
	Defaults                         defaults
	dropped                          *droppedDatabase // nil if the database exists on the primary
}

var sourceSession = conninfo.Settings{
	"application_name": "foreshadow mirror", "statement_timeout": "60000", "default_transaction_read_only": "on",
}

func connect(ctx context.Context, o Options, db string) (*pgx.Conn, error) {
	return connectWith(ctx, o, db, sourceSession)
}

func connectWith(ctx context.Context, o Options, db string, settings conninfo.Settings) (*pgx.Conn, error) {
	cfg, err := conninfo.Session(o.SourceDSN, settings)
	if err != nil {
		return nil, err
	}
	cfg.Database = db
	cfg.ConnectTimeout = 10 * time.Second
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("connect to the primary: %w", err)
	}
	if o.superuser != nil {
		o.superuser.Store(conn.PgConn().ParameterStatus("is_superuser") == "on")
	}
	return conn, nil
}

// session returns the watcher's connection to a database, which is reused because its catalog caches are warm. It is
// not safe for concurrent use. A closed connection, for example after a canceled query, is replaced.
func (o Options) session(ctx context.Context, i int) (conn *pgx.Conn, err error) {
	if o.conns[i].IsClosed() {
		if conn, err = connect(ctx, o, o.Databases[i]); err != nil {
			return nil, err
		}
		o.conns[i] = conn
	}
	return o.conns[i], nil
}

// readSource reads the data for a full copy or, if known is set, for an incremental update. The fingerprints are read
// first, so that a change during the dump is detected afterward.
func readSource(ctx context.Context, o Options, old *generation, known []fingerprint) (*source, error) {
	src := &source{fingerprints: known}
	for i, name := range o.Databases {
		conn, err := o.session(ctx, i)
		if err != nil {
			return nil, err
		}
		if known == nil {
			var f fingerprint
			f, err = readFingerprint(ctx, conn)
			src.fingerprints = append(src.fingerprints, f)
		}
		if err == nil && i == 0 {
			err = src.readShared(ctx, conn)
		}
		if err == nil {
			err = src.readDatabase(ctx, conn, name, known == nil)
		}
		if err != nil {
			return nil, fmt.Errorf("read the primary's catalogs: %w", err)
		}
	}
	dropped, err := old.droppedDatabases(ctx, o)
	if err != nil {
		return nil, err
	}
	src.databases = append(src.databases, dropped...)
	var all []*defaults
	for i := range src.databases {
		all = append(all, &src.databases[i].Defaults)
	}
	shareServerSettings(all)
	return src, nil
}

// readShared reads the cluster-wide objects: roles and tablespaces.
func (src *source) readShared(ctx context.Context, conn *pgx.Conn) error {
	rows, err := conn.Query(ctx, sourceRoles)
	if err != nil {
		return err
	}
	src.roles, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (r role, err error) {
		err = row.Scan(&r.oid, &r.name, &r.super, &r.inherit, &r.bypass, &r.signals)
		r.name = restore.Role(r.name)
		return r, err
	})
	if err != nil {
		return err
	}
	if rows, err = conn.Query(ctx, sourceMembers); err != nil {
		return err
	}
	src.members, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (m member, err error) {
		err = row.Scan(&m.group, &m.member, &m.admin, &m.inherit, &m.set)
		m.group, m.member = restore.Role(m.group), restore.Role(m.member)
		return m, err
	})
	if err != nil {
		return err
	}
	rows, err = conn.Query(ctx, "SELECT oid::text, spcname::text FROM pg_catalog.pg_tablespace WHERE oid >= 16384 ORDER BY oid")
	if err == nil {
		src.tablespaces, err = pgx.CollectRows(rows, pgx.RowToStructByPos[tablespace])
	}
	return err
}

func (src *source) readDatabase(ctx context.Context, conn *pgx.Conn, name string, whole bool) error {
	d := database{Name: name}
	err := conn.QueryRow(ctx, sourceDatabase).Scan(&d.OID, &d.Owner, &d.Collate, &d.Ctype, &d.Provider,
		&d.Locale, &d.Rules, &d.Encoding, &d.HasACL, &d.ACL, &d.Unreadable, &d.Comment)
	d.Owner = restore.Role(d.Owner)
	if err == nil {
		d.Locked, err = readLocked(ctx, conn)
	}
	if err == nil {
		err = conn.QueryRow(ctx, redefinedSQL).Scan(&d.Redefined)
	}
	if err == nil && whole {
		err = d.readParts(ctx, conn)
	}
	if err == nil && whole {
		err = conn.QueryRow(ctx, sourceSizes).Scan(&d.Sizes)
	}
	if err == nil {
		err = d.Defaults.read(ctx, conn)
	}
	src.databases = append(src.databases, d)
	return err
}

// dumpCommand returns the pg_dump command for one database. It excludes any schema foreshadow on the primary, which the
// agent's own schema replaces. The password is passed in the environment. So are the settings that reduce the load on
// the primary, unless the connection string has options, to which they are then appended.
func dumpCommand(ctx context.Context, o Options, db database, args ...string) (*exec.Cmd, error) {
	cfg, err := conninfo.Parse(o.SourceDSN)
	if err != nil {
		return nil, err
	}
	dsn := conninfo.With(conninfo.WithoutPassword(o.SourceDSN), "dbname", db.Name)
	options := conninfo.Options(o.superuser != nil && o.superuser.Load())
	if own := cfg.RuntimeParams["options"]; own != "" {
		dsn = conninfo.With(dsn, "options", own+options)
	}
	args = append(args, "--schema-only", "--encoding=UTF8", "--no-publications", "--no-subscriptions",
		"--no-security-labels", "--no-tablespaces", "-N", "foreshadow", "--lock-wait-timeout=10000", "-d", dsn)
	for _, rel := range db.Unreadable {
		args = append(args, "-T", rel)
	}
	for _, t := range db.Locked {
		args = append(args, "-T", t.Name)
	}
	cmd, err := tool(ctx, o, "pg_dump", args...)
	if err != nil {
		return nil, err
	}
	// with several hosts, an unreachable one must not block the others
	cmd.Env = append([]string{"PGCONNECT_TIMEOUT=10"}, cmd.Environ()...)
	cmd.Env = append(cmd.Env, "PGOPTIONS="+os.Getenv("PGOPTIONS")+options)
	if cfg.Password != "" {
		cmd.Env = append(cmd.Env, "PGPASSWORD="+cfg.Password)
	}
	return cmd, nil
}
