package mirror

import (
	"context"
	"embed"
	"fmt"
	"os"
	"os/exec"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/restore"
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
	OID, Name              string
	Super, Inherit, Bypass bool
	Signals                bool // has the privileges of pg_signal_backend
}

// member is a role membership. Before PostgreSQL 16, inherit and set are nil, because inheritance is a property of the
// role and every member may SET ROLE.
type member struct {
	Group, Member string
	Admin         bool
	Inherit, Set  *bool
}

// database holds the properties that pg_dump omits. It is stored as JSON for use after the primary drops the database.
type database struct {
	Name, OID, Owner, Collate, Ctype string
	Provider, Locale, Rules          string // for a collation provider other than libc
	Encoding                         string
	HasACL                           bool
	ACL                              []string          // grantee:privilege, the grantee empty for PUBLIC
	Unreadable                       []string          // relations without SELECT privilege, which pg_dump could not lock
	Locked                           []lockedTable     `json:"-"`
	Parts                            [][]string        `json:"-"` // the relations of each pg_dump call; see dumpParts
	Statistics                       string            `json:"-"` // for a dump in parts
	Sizes                            []byte            // for applySizes
	Redefined                        string            `json:",omitempty"` // see redefined.sql
	ExtensionFunctions               map[string]string `json:"-"`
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
	conn, err := conninfo.Connect(ctx, conninfo.With(o.SourceDSN, "dbname", db), settings)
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
			f, err = readFingerprint(ctx, conn, nil)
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
func (src *source) readShared(ctx context.Context, conn *pgx.Conn) (err error) {
	if src.roles, err = catalog.Rows[role](ctx, conn, sqlFile("source_roles")); err != nil {
		return err
	}
	for i, r := range src.roles {
		src.roles[i].Name = restore.Role(r.Name)
	}
	if src.members, err = catalog.Rows[member](ctx, conn, sqlFile("source_members")); err != nil {
		return err
	}
	for i, m := range src.members {
		src.members[i].Group, src.members[i].Member = restore.Role(m.Group), restore.Role(m.Member)
	}
	src.tablespaces, err = catalog.Rows[tablespace](ctx, conn,
		"SELECT oid::text, spcname::text FROM pg_catalog.pg_tablespace WHERE oid >= 16384 ORDER BY oid")
	return err
}

func (src *source) readDatabase(ctx context.Context, conn *pgx.Conn, name string, whole bool) error {
	d := database{Name: name}
	err := conn.QueryRow(ctx, sqlFile("source_database")).Scan(&d.OID, &d.Owner, &d.Collate, &d.Ctype, &d.Provider,
		&d.Locale, &d.Rules, &d.Encoding, &d.HasACL, &d.ACL, &d.Unreadable, &d.Comment)
	d.Owner = restore.Role(d.Owner)
	if err == nil {
		d.Locked, err = readLocked(ctx, conn)
	}
	if err == nil {
		err = conn.QueryRow(ctx, sqlFile("redefined")).Scan(&d.Redefined)
	}
	if err == nil {
		d.ExtensionFunctions, err = catalog.Map[string, string](ctx, conn, sqlFile("source_extension_functions"))
	}
	if err == nil && whole {
		err = d.readParts(ctx, conn)
	}
	if err == nil && whole {
		err = conn.QueryRow(ctx, sqlFile("source_sizes")).Scan(&d.Sizes)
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
func dumpCommand(ctx context.Context, o Options, db database, args ...string) *exec.Cmd {
	cfg, err := conninfo.Parse(o.SourceDSN)
	if err != nil {
		return &exec.Cmd{Err: err}
	}

	dsn := conninfo.With(conninfo.WithoutPassword(o.SourceDSN), "dbname", db.Name)
	options := conninfo.Options(o.superuser != nil && o.superuser.Load())
	if own := cfg.RuntimeParams["options"]; own != "" {
		dsn = conninfo.With(dsn, "options", own+options)
	}
	args = append(args, "--schema-only", "--encoding=UTF8", "--no-publications", "--no-subscriptions",
		"--no-security-labels", "--no-tablespaces", "-N", "foreshadow", "--lock-wait-timeout=10000", "-d", dsn)
	args = append(args, eachOption("-T", db.Unreadable)...)
	for _, t := range db.Locked {
		args = append(args, "-T", t.Name)
	}

	cmd := tool(ctx, o, "pg_dump", args...)
	// with several hosts, an unreachable one must not block the others
	cmd.Env = append([]string{"PGCONNECT_TIMEOUT=10"}, cmd.Environ()...)
	cmd.Env = append(cmd.Env, "PGOPTIONS="+os.Getenv("PGOPTIONS")+options)
	if cfg.Password != "" {
		cmd.Env = append(cmd.Env, "PGPASSWORD="+cfg.Password)
	}
	return cmd
}

//go:embed sql
var sqlFiles embed.FS

var sqlFile = catalog.SQLFileReader(sqlFiles)
