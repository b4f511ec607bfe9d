package mirror

import (
	"context"
	_ "embed"
	"fmt"
	"os/exec"
	"slices"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/restore"
)

// pg_dump locks all relations that it describes until it ends. On a primary with very many of them that would fill the
// lock table, and statements of the application would fail. There they are dumped some at a time.

var (
	//go:embed parts.sql
	partsSQL string
	//go:embed statistics.sql
	statisticsSQL string
)

// namesAtOnce is how many relations a call of pg_dump names: the system limits the length of its arguments.
const namesAtOnce = 10_000

// readParts finds out whether the database has to be dumped in parts.
func (d *database) readParts(ctx context.Context, conn *pgx.Conn) error {
	rows, err := conn.Query(ctx, partsSQL)
	if err != nil {
		return err
	}
	if d.Parts, err = pgx.CollectRows(rows, pgx.RowTo[[]string]); err != nil || len(d.Parts) < 2 {
		return err
	}
	return conn.QueryRow(ctx, statisticsSQL).Scan(&d.Statistics)
}

// dumpParts reads the texts of a database's dump. What is no relation comes first. Entries that need some of a later
// part fail at first when they are restored, and are tried again.
func dumpParts(ctx context.Context, o Options, db database, read func(dump *exec.Cmd) ([]string, error),
	args ...string) ([]string, error) {
	dump := func(more ...string) ([]string, error) {
		cmd, err := dumpCommand(ctx, o, db, slices.Concat(args, more)...)
		if err != nil {
			return nil, err
		}
		all, err := read(cmd)
		if err != nil {
			return nil, fmt.Errorf("dump the schema of %q: %w", db.Name, err)
		}
		return all, nil
	}
	if len(db.Parts) < 2 {
		return dump()
	}
	all, err := dump("-T", "*.*")
	if err != nil {
		return nil, err
	}
	for _, names := range db.Parts {
		for names := range slices.Chunk(names, namesAtOnce) {
			var tables []string
			for _, name := range names {
				tables = append(tables, "-t", name)
			}
			part, err := dump(tables...)
			if err != nil {
				return nil, err
			}
			for i := range part {
				all[i] += restore.Text(attachLater(restore.Entries(part[i])))
			}
		}
	}
	all[len(all)-1] += db.Statistics
	return all, nil
}
