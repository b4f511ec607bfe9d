package inside

import (
	"context"
	_ "embed" // statements on what a dump has made
	"fmt"
	"os"

	"foreshadow/agent/postgres/restore"

	"github.com/jackc/pgx/v5/pgconn"
)

var (
	//go:embed disarm.sql
	disarmSQL string
	//go:embed filler.sql
	fillerSQL string
	//go:embed fillable.sql
	fillableSQL string
)

// filler is the role that fills the tables. It exists until the instance is ready.
const filler = "foreshadow_filler"

// statisticsTarget is the setting that says how much ANALYZE finds out.
const statisticsTarget = "default_statistics_target"

// together is how many entries of a dump run in one implicit transaction while none of them fails.
const together = 100

// Prepare loads roles, creates the database and loads its tables, without indexes and constraints. What this host
// does not support is left out and noted. Afterwards nothing in the database can connect to other servers.
func (s *Server) Prepare(ctx context.Context, database string, d restore.Database, roles,
	pre string) ([]restore.Note, error) {
	if err := s.loadRoles(ctx, roles); err != nil {
		return nil, fmt.Errorf("load roles: %w", err)
	}
	if err := s.Exec(ctx, Owner, "postgres", fillerSQL); err != nil {
		return nil, fmt.Errorf("create the role that fills tables: %w", err)
	}
	var notes []restore.Note
	admin, err := s.Connect(ctx, "postgres")
	if err != nil {
		return nil, err
	}
	missing, err := d.Create(ctx, admin.PgConn(), database, "")
	if target, ok := d.ServerSettings[statisticsTarget]; ok && err == nil { // the others follow when the rows are there
		err = restore.Exec(ctx, admin.PgConn(), restore.ServerSettings{statisticsTarget: target}.SQL())
	}
	_ = admin.Close(ctx)
	if err != nil {
		return nil, fmt.Errorf("create database: %w", err)
	}
	if missing != nil {
		notes = append(notes,
			restore.Note{Text: "text is sorted by bytes because this host lacks the database's collation: " +
				restore.Failure{Err: missing}.Reason()})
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
	r := restore.Run{Conn: conn.PgConn(), SearchPath: d.SearchPath(), BatchSize: together,
		Replaced: func(object, what string) { notes = append(notes, restore.Note{Object: object, Text: what}) }}
	left, err := r.Do(ctx, restore.Entries(string(dump)))
	if err != nil {
		return nil, fmt.Errorf("load schema: %w", err)
	}
	for _, f := range left {
		notes = append(notes, f.Note())
	}
	if err := restore.Exec(ctx, conn.PgConn(), restore.Unguard); err != nil {
		return nil, fmt.Errorf("finish loading the schema: %w", err)
	}
	detached, err := disarm(ctx, conn.PgConn())
	if err != nil {
		return nil, err
	}
	// The filler is a member of all roles, so none may be a superuser once code of the schema can run.
	return append(notes, detached...), restore.Exec(ctx, conn.PgConn(), lockdownSQL+fillableSQL)
}

// Complete adds the indexes, constraints and triggers of a dump to a database without rows. What this host does not
// support is noted.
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
	r := restore.Run{Conn: admin.PgConn(), Ordinary: ordinary.PgConn(), SearchPath: searchPath, BatchSize: together}
	failed, err := r.Do(ctx, restore.Entries(string(dump))[1:]) // its settings are not those of these connections
	var notes []restore.Note
	for _, f := range failed {
		notes = append(notes, f.Note())
	}
	return notes, err
}

// disarm removes everything from a new database that could reach a host, before rows and views use it.
func disarm(ctx context.Context, conn *pgconn.PgConn) ([]restore.Note, error) {
	results, err := conn.Exec(ctx, disarmSQL).ReadAll()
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
