package mirror

import (
	"context"
	"fmt"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/quote"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/restore"
	"foreshadow/cluster/pace"
)

// pg_dump waits for a lock on every table that it dumps. A table that stays locked would delay the whole copy, and
// privileges revoked on the primary would remain in effect here. Such a table is therefore excluded from the dump, and
// its definition is taken from the previous generation.

// lockedTable is an exclusively locked relation. Privileges holds the statements that set its owner and ACLs.
type lockedTable struct{ Name, OID, Privileges string }

// lockGrace is longer than most ACCESS EXCLUSIVE locks last.
const lockGrace = time.Second

// readLocked returns the relations that stay locked for longer than lockGrace.
func readLocked(ctx context.Context, conn *pgx.Conn) ([]lockedTable, error) {
	first, err := queryLocked(ctx, conn)
	if err != nil || len(first) == 0 {
		return nil, err
	}
	if !pace.Sleep(ctx, lockGrace) {
		return nil, ctx.Err()
	}
	now, err := queryLocked(ctx, conn)
	return slices.DeleteFunc(now, func(t lockedTable) bool { return !containsTable(first, t.Name) }), err
}

func queryLocked(ctx context.Context, conn *pgx.Conn) ([]lockedTable, error) {
	all, err := catalog.Rows[lockedTable](ctx, conn, sqlFile("locked"))
	if err != nil {
		return nil, fmt.Errorf("list locked tables: %w", err)
	}
	return all, nil
}

func containsTable(all []lockedTable, name string) bool {
	return slices.ContainsFunc(all, func(t lockedTable) bool { return t.Name == name })
}

// locksReleased reports whether a table that was locked when g was built is readable again.
func (w *watcher) locksReleased(ctx context.Context, g *generation) (bool, error) {
	for i, names := range g.info.Locked {
		if len(names) == 0 || i >= len(w.conns) {
			continue
		}
		now, err := queryLocked(ctx, w.conns[i])
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(names, func(name string) bool { return !containsTable(now, name) }) {
			return true, nil
		}
	}
	return false, nil
}

// dumpLocked returns the pg_dump command that dumps a database's locked tables from g. It returns nil if g is nil or
// has none of these tables.
func (g *generation) dumpLocked(ctx context.Context, o Options, d database, args ...string) (*exec.Cmd, error) {
	if g == nil || len(d.Locked) == 0 {
		return nil, nil
	}
	conn, err := g.server.connectAdmin(ctx, adminRole, d.Name)
	if err != nil {
		return nil, err
	}
	defer conn.Close(ctx)

	var tables []string
	for _, t := range d.Locked {
		oid, err := query(ctx, conn, "SELECT pg_catalog.to_regclass($1)::pg_catalog.oid", t.Name)
		if err != nil {
			return nil, err
		}
		if oid[0] != "" && (!g.info.OIDsKept || oid[0] == t.OID) { // not another table of the same name
			tables = append(tables, "-t", t.Name)
		}
	}

	if tables == nil {
		return nil, nil
	}
	args = append(args, "--schema-only", "--encoding=UTF8", "--no-tablespaces", "-d", g.server.DSN(adminRole, d.Name))
	return tool(ctx, o, "pg_dump", append(args, tables...)...), nil
}

// addMissing appends the entries of locked tables that dump lacks. dump may have some, such as an unlocked sequence.
func addMissing(dump, locked string) string {
	if locked == "" {
		return dump
	}
	head := func(e restore.Entry) string { return strings.SplitN(e.SQL, "\n", 3)[1] }
	have := map[string]bool{}
	for _, e := range restore.Entries(dump)[1:] {
		have[head(e)] = true
	}
	missing := restore.Entries(locked)[1:]
	missing = slices.DeleteFunc(missing, func(e restore.Entry) bool { return e.Kind == "ACL" || have[head(e)] })
	return dump + restore.Text(missing)
}

// lockedPrivileges writes the current privileges of locked tables as entries of a dump.
func (d database) lockedPrivileges() string {
	return quote.Join(d.Locked, "", func(t lockedTable) string { return entryHeader(t.Name, "ACL", "-") + t.Privileges + "\n" })
}
