package inside

import (
	"context"
	_ "embed" // for go:embed
	"fmt"
	"maps"
	"os"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/environment"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
)

var (
	//go:embed disarm.sql
	disarmSQL string
	//go:embed filler.sql
	fillerSQL string
	//go:embed fillable.sql
	fillableSQL string
)

// filler is the role that loads the tables. It is dropped when the instance is ready.
const filler = "foreshadow_filler"

const statisticsTarget = "default_statistics_target"

// dumpBatchSize is the number of dump entries that run in one implicit transaction, as long as none fails.
const dumpBatchSize = 100

// Prepare loads the roles and creates the database and its tables, without indexes and constraints. Objects that this
// host does not support are skipped and returned as notes. Afterward nothing in the database can connect to other
// servers.
func (s *Server) Prepare(ctx context.Context, database string, d restore.Database, roles,
	pre string) ([]restore.Note, error) {
	if err := s.loadRoles(ctx, roles); err != nil {
		return nil, fmt.Errorf("load roles: %w", err)
	}
	if err := s.Exec(ctx, Owner, "postgres", fillerSQL); err != nil {
		return nil, fmt.Errorf("create the role that fills tables: %w", err)
	}

	notes, err := s.createDatabase(ctx, database, d)
	if err != nil {
		return nil, fmt.Errorf("create database: %w", err)
	}
	if pre == "" {
		return notes, s.Exec(ctx, Owner, database, lockdownSQL+fillableSQL)
	}

	dump, err := os.ReadFile(pre)
	if err != nil {
		return nil, err
	}
	conn, err := s.Connect(ctx, database)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	if err := restore.Exec(ctx, conn.PgConn(), restore.Guard); err != nil {
		return nil, fmt.Errorf("prepare to load the schema: %w", err)
	}

	r := restore.Run{Conn: conn.PgConn(), SearchPath: d.SearchPath(), BatchSize: dumpBatchSize,
		Replaced: func(object, what string) { notes = append(notes, restore.Note{Object: object, Text: what}) }}
	r.ExtensionFunctions = d.ExtensionFunctions
	left, err := r.Do(ctx, restore.Entries(string(dump)))
	if err != nil {
		return nil, fmt.Errorf("load schema: %w", err)
	}

	for _, f := range left {
		if f.Kind != "COMMENT" { // its object has a note
			notes = append(notes, f.Note())
		}
	}
	if err := restore.Exec(ctx, conn.PgConn(), restore.Unguard); err != nil {
		return nil, fmt.Errorf("finish loading the schema: %w", err)
	}

	detached, err := disarm(ctx, conn.PgConn())
	if err != nil {
		return nil, err
	}
	// The filler is a member of all roles, so no role may remain a superuser once user-defined code can run.
	return append(notes, detached...), restore.Exec(ctx, conn.PgConn(), lockdownSQL+fillableSQL)
}

// createDatabase creates the empty database. The notes name the collation and time zones that this host lacks.
func (s *Server) createDatabase(ctx context.Context, name string, d restore.Database) (notes []restore.Note, err error) {
	admin, err := s.Connect(ctx, "postgres")
	if err != nil {
		return nil, err
	}
	defer admin.Close(context.WithoutCancel(ctx))

	missing, err := d.Create(ctx, admin.PgConn(), name, "")
	if err != nil {
		return nil, err
	}
	if missing != nil {
		notes = append(notes,
			restore.Note{Text: "text is sorted by bytes because this host lacks the database's collation: " +
				restore.Failure{Err: missing}.Reason()})
	}

	zones, err := d.MissingZones(ctx, admin.PgConn())
	if err != nil {
		return nil, err
	}
	for _, warning := range zones.Warnings() {
		notes = append(notes, restore.Note{Object: "time zones", Text: warning})
	}

	if target, ok := d.ServerSettings[statisticsTarget]; ok { // other settings are applied after loading
		err = restore.Exec(ctx, admin.PgConn(), restore.ServerSettings{statisticsTarget: target}.SQL())
	}
	return notes, err
}

// Complete adds the indexes, constraints and triggers of a dump to a database without rows. Objects that this host does
// not support are returned as notes.
func (s *Server) Complete(ctx context.Context, database, searchPath, post string) ([]restore.Note, error) {
	if post == "" {
		return nil, nil
	}
	dump, err := os.ReadFile(post)
	if err != nil {
		return nil, err
	}

	admin, err := s.Connect(ctx, database)
	if err != nil {
		return nil, err
	}
	defer admin.Close(context.WithoutCancel(ctx))

	ordinary, err := s.ConnectToFill(ctx, database)
	if err != nil {
		return nil, err
	}
	defer ordinary.Close(context.WithoutCancel(ctx))

	var notes []restore.Note
	r := restore.Run{Conn: admin.PgConn(), Ordinary: ordinary.PgConn(), SearchPath: searchPath, BatchSize: dumpBatchSize,
		Replaced: func(object, what string) { notes = append(notes, restore.Note{Object: object, Text: what}) }}
	failed, err := r.Do(ctx, restore.Entries(string(dump))[1:]) // skip the dump's SET statements
	for _, f := range failed {
		notes = append(notes, f.Note())
	}
	return notes, err
}

// UnconfinedExtensions have functions that reach other servers, or the files of the host.
var UnconfinedExtensions = []string{"dblink", "http", "pg_net", "plproxy", "aws_s3", "aws_lambda", "adminpack"}

// disarm removes everything that could connect to another host from a new database, before loading or views can use it.
func disarm(ctx context.Context, conn *pgconn.PgConn) ([]restore.Note, error) {
	sql := quote.Fill(disarmSQL, quote.Fields{"extensions": quote.Literal(quote.Array(UnconfinedExtensions)),
		"marker": quote.Literal(environment.DisabledFunction)})
	results, err := conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("disarm schema: %w", err)
	}
	var notes []restore.Note
	for _, row := range results[len(results)-1].Rows {
		notes = append(notes, restore.Note{Object: string(row[0]), Text: "detached from " + string(row[1]) +
			" because its rows are on another server"})
	}
	return notes, nil
}

// loadRoles runs the output of pg_dumpall. It ignores errors from existing roles and from memberships in roles that a
// managed service hides.
func (s *Server) loadRoles(ctx context.Context, path string) error {
	if path == "" {
		return nil
	}
	script, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	c, err := s.Connect(ctx, "postgres")
	if err != nil {
		return err
	}
	defer c.Close(context.WithoutCancel(ctx))
	for _, sql := range lexer.Statements(string(script)) {
		err := restore.Exec(ctx, c.PgConn(), sql)
		if c.IsClosed() {
			return err
		}
		if err != nil {
			s.Log.Debug("could not create a role or membership", "error", err)
		}
	}
	return nil
}

// BuildJobs returns how many jobs a build runs at once on a server: one for each core, as far as its memory and
// connections allow, and at least two, because the agent and the server take turns while rows are loaded.
func BuildJobs(settings map[string]string, memory int64) int {
	const (
		memoryPerJob      = 128 << 20
		connectionsPerJob = 2
		spareConnections  = 6 // reserved for superusers, or used by other steps
	)
	cores, _ := strconv.Atoi(settings["max_parallel_workers"])
	connections, _ := strconv.Atoi(settings["max_connections"])
	return max(2, min(cores, int(memory/memoryPerJob), (connections-spareConnections)/connectionsPerJob))
}

// BulkLoadSettings returns settings with additions for bulk loading. An instance needs no durability before it is ready.
// Parallel query is disabled because workers return rows in arbitrary order and the same seed must produce the same
// rows; index builds remain parallel. The memory limits allow for all jobs and for shared buffers, which take a
// quarter. WAL and temporary files count toward max_size.
func BulkLoadSettings(settings map[string]string, memory int64) map[string]string {
	most := func(mb, part int64) string { return fmt.Sprintf("%dMB", min(mb, max(part>>20, 4))) }
	perJob := memory / int64(BuildJobs(settings, memory))
	out := map[string]string{}
	maps.Copy(out, settings)
	maps.Copy(out, map[string]string{
		"fsync": "off", "synchronous_commit": "off", "full_page_writes": "off", "wal_level": "minimal",
		"max_wal_senders": "0", "autovacuum": "off", "checkpoint_timeout": "1h", "jit": "off",
		"max_parallel_workers_per_gather": "0", "work_mem": most(256, perJob/4), "maintenance_work_mem": most(512, perJob/2),
		"hash_mem_multiplier": "1", "temp_file_limit": "-1", "checkpoint_warning": "0",
		// The load's WAL is then written once, and removed before the files are flushed to disk.
		"wal_init_zero": "off", "wal_recycle": "off", "max_wal_size": "32MB", "checkpoint_completion_target": "0",
	})
	return out
}
