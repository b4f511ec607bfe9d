// Package seedtest builds databases for tests, without a shadow or an instance. The source and the result are databases of
// one real server.
package seedtest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/seed"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
)

// Server replaces the server of an instance.
type Server struct{ *pgtest.Server }

// Connect opens a superuser's connection.
func (b Server) Connect(ctx context.Context, database string) (*pgx.Conn, error) {
	return pgx.Connect(ctx, b.DSN(postgres.Superuser, database))
}

// ConnectToFill opens a connection on which triggers do not fire.
func (b Server) ConnectToFill(ctx context.Context, database string) (*pgx.Conn, error) {
	return pgx.Connect(ctx, b.DSN(postgres.Superuser, database)+" session_replication_role=replica")
}

// Load runs a file of SQL.
func (b Server) Load(ctx context.Context, database, path string) error {
	cmd := b.Command(ctx, "psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", "-d", database, "-f", "-")
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	cmd.Stdin = f
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// Source replaces the shadow and the mirror of a database.
type Source struct {
	*pgtest.Server
	Database string
}

// NewSource starts a server, and runs SQL in a new database.
func NewSource(t testing.TB, sql string) Source {
	t.Helper()
	s := Source{pgtest.Start(t), "source"}
	s.CreateDatabase(t, s.Database)
	s.Exec(t, s.Database, sql)
	return s
}

// Dump writes the roles and the two sections of the schema into a directory, and returns their paths.
func (s Source) Dump(ctx context.Context, dir string) (roles, pre, post string, err error) {
	files := map[string][]string{"roles": {"--roles-only", "--no-role-passwords"},
		"pre": {"--section=pre-data", s.Database}, "post": {"--section=post-data", s.Database}}
	for name, args := range files {
		tool := "pg_dump"
		if name == "roles" {
			tool = "pg_dumpall"
		}
		out, err := s.Command(ctx, tool, args...).Output()
		if err != nil {
			return "", "", "", err
		}
		if err := os.WriteFile(filepath.Join(dir, name+".sql"), out, 0o600); err != nil {
			return "", "", "", err
		}
	}
	return filepath.Join(dir, "roles.sql"), filepath.Join(dir, "pre.sql"), filepath.Join(dir, "post.sql"), nil
}

// Tables lists the tables and partitions that store rows.
func (s Source) Tables(t testing.TB) (tables []change.Relation) {
	t.Helper()
	for _, row := range s.Query(t, s.Database, `SELECT c.oid, nspname, relname
		FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
		WHERE relkind = 'r' AND nspname NOT LIKE 'pg\_%' AND nspname <> 'information_schema' ORDER BY 1`) {
		oid, _ := strconv.ParseUint(row[0], 10, 32)
		tables = append(tables, change.Relation{OID: uint32(oid), Schema: row[1], Name: row[2]})
	}
	return tables
}

// Rows implements seed.Store.
func (s Source) Rows(ctx context.Context, oid uint32, _ history.LSN) (result.Rows, error) {
	return s.Read(ctx, oid, "")
}

// Build creates a database from the source. Unless the options say otherwise, it reads all rows of all tables.
func (s Source) Build(ctx context.Context, t testing.TB, database string, o seed.Options) fidelity.Report {
	t.Helper()
	_, pre, post, err := s.Dump(ctx, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s.CreateDatabase(t, database)
	server := Server{s.Server}
	if err := server.Load(ctx, database, pre); err != nil {
		t.Fatal(err)
	}

	o.Server = server
	o.Database = database
	o.Post = post
	if o.Relations == nil {
		o.Relations = s.Tables(t)
	}
	if o.Store == nil {
		o.Store = s
	}
	report, err := seed.Build(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// Expect reports each query that does not return true in a database. The keys say what the queries mean.
func (s Source) Expect(t testing.TB, database string, queries map[string]string) {
	t.Helper()
	for meaning, query := range queries {
		if got := s.Query(t, database, query)[0][0]; got != "t" {
			t.Errorf("in %s, %q is %q, want t", database, meaning, got)
		}
	}
}
