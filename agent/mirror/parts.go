package mirror

import (
	"context"
	"fmt"
	"foreshadow/agent/postgres/catalog"
	"os/exec"
	"slices"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/restore"
)

// pg_dump locks every relation that it dumps until it exits. On a primary with very many relations, this would fill the
// lock table and make the application's statements fail. Such a database is dumped in parts.

// maxDumpNames limits the relations per pg_dump call, because the OS limits the length of the arguments.
const maxDumpNames = 10_000

// readParts determines whether the database must be dumped in parts.
func (d *database) readParts(ctx context.Context, conn *pgx.Conn) (err error) {
	if d.Parts, err = catalog.Values[[]string](ctx, conn, sqlFile("parts")); err != nil || len(d.Parts) < 2 {
		return err
	}
	return conn.QueryRow(ctx, sqlFile("statistics")).Scan(&d.Statistics)
}

// dumpParts dumps a database, starting with the objects that are not relations. During the restore, entries that depend
// on a later part fail and are retried.
func dumpParts(ctx context.Context, o Options, db database, read func(dump *exec.Cmd) ([]string, error),
	args ...string) ([]string, error) {
	dump := func(more ...string) ([]string, error) {
		all, err := read(dumpCommand(ctx, o, db, slices.Concat(args, more)...))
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
		for names := range slices.Chunk(names, maxDumpNames) {
			part, err := dump(eachOption("-t", names)...)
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

// eachOption repeats a command-line option for each value.
func eachOption(option string, values []string) (args []string) {
	for _, v := range values {
		args = append(args, option, v)
	}
	return args
}
