package mirror

import (
	"context"
	"fmt"
	"foreshadow/agent/postgres/catalog"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/restore"
)

// readUpdate finds all affected objects on the server of the last generation, and dumps them from the primary.
func (s privateServer) readUpdate(ctx context.Context, o Options, changed [][]int64) (*update, error) {
	after, err := s.nextXID(ctx)
	if err != nil {
		return nil, err
	}
	if after > maxStartXID {
		return nil, fmt.Errorf("%w: transaction IDs must be reset", errFullCopy)
	}

	u := &update{after: after}
	for i, name := range o.Databases {
		if !slices.ContainsFunc(changed[i], func(part int64) bool { return part != rolesPart }) {
			continue
		}
		conn, err := o.session(ctx, i)
		if err != nil {
			return nil, err
		}
		du, err := s.readDatabaseUpdate(ctx, o, conn, name, changed[i])
		if err != nil {
			return nil, err
		}
		u.databases = append(u.databases, du)
	}
	return u, nil
}

// readSizes copies the relation sizes of the last generation into src. The next copySizes refreshes them.
func (s privateServer) readSizes(ctx context.Context, src *source) error {
	for i := range src.databases {
		d := &src.databases[i]
		d.Locked = nil // the base already has their last definitions
		sizes, err := s.query(ctx, d.Name, sqlFile("source_sizes"))
		if err != nil {
			return err
		}
		d.Sizes = []byte(sizes[0])
	}
	return nil
}

func (g *generation) readRolesUpdate(ctx context.Context, src *source, u *update) error {
	const sql = "SELECT oid::pg_catalog.text || ' ' || rolname FROM pg_catalog.pg_authid WHERE oid >= 16384"
	rows, err := g.server.query(ctx, g.info.Databases[0], sql)
	if err != nil {
		return err
	}
	have := map[string]string{}
	for _, row := range rows {
		if oid, name, _ := strings.Cut(row, " "); slices.Contains(g.info.Roles, name) {
			have[oid] = name
		}
	}
	u.roles, u.droppedRoles, err = updateRolesSQL(have, src)
	return err
}

func (s privateServer) readDatabaseUpdate(ctx context.Context, o Options, conn *pgx.Conn, name string, changed []int64) (
	u databaseUpdate, err error) {
	u.name = name
	var functions []int64
	for _, part := range changed {
		switch {
		case part < 0:
			functions = append(functions, part)
		case part > rolesPart:
			u.relations = append(u.relations, strconv.FormatInt(part, 10))
		}
	}

	if len(functions) > 0 {
		if err := s.readFunctions(ctx, o, conn, functions, &u); err != nil {
			return u, err
		}
	}
	if len(u.relations) == 0 {
		return u, nil
	}
	owners, err := catalog.Values[string](ctx, conn, sqlFile("owners"), u.relations)
	if err != nil {
		return u, err
	}

	list := "{" + strings.Join(append(u.relations, owners...), ",") + "}"
	if u.relations, err = s.query(ctx, name, sqlFile("affected"), list); err != nil {
		return u, err
	}
	if len(u.relations) > max(smallUpdate, len(changed)/updateShare) {
		return u, errFullCopy
	}
	entries, err := dumpRelations(ctx, o, conn, name, u.relations)
	u.entries = append(u.entries, entries...)
	return u, err
}

// dumpRelations dumps the given relations, skipping those that no longer exist.
func dumpRelations(ctx context.Context, o Options, conn *pgx.Conn, name string, oids []string) (
	[]restore.Entry, error) {
	const names = `SELECT pg_catalog.format('%I.%I', nspname, relname) FROM pg_catalog.pg_class c
		JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace WHERE c.oid = ANY ($1::pg_catalog.text[]::pg_catalog.oid[])`
	found, err := catalog.Values[string](ctx, conn, names, oids)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	locked, err := queryLocked(ctx, conn)
	if err != nil {
		return nil, err
	}
	for _, t := range locked {
		if slices.Contains(oids, t.OID) {
			return nil, fmt.Errorf("%w: %s is locked", errFullCopy, t.Name)
		}
	}
	dump, err := dumpParts(ctx, o, database{Name: name}, wholeDump, append(eachOption("-t", found), "--binary-upgrade")...)
	if err != nil {
		return nil, err
	}
	sql, err := addUndumped(ctx, conn, dump[0], oids)
	return attachLater(restore.Entries(sql)), err
}

// attachLater moves each ATTACH PARTITION after the partition's indexes. Otherwise a partitioned table that already has
// indexes would create new ones on the partition.
func attachLater(entries []restore.Entry) []restore.Entry {
	var attach []restore.Entry
	entries = slices.DeleteFunc(entries, func(e restore.Entry) bool {
		if e.Kind == "TABLE ATTACH" {
			attach = append(attach, e)
		}
		return e.Kind == "TABLE ATTACH"
	})
	at := len(entries)
	for at > 0 && entries[at-1].Kind != "INDEX" && entries[at-1].Kind != "CONSTRAINT" && entries[at-1].Kind != "TABLE" {
		at--
	}
	return slices.Insert(entries, at, attach...)
}

type function struct {
	Part                          int64
	Signature, Kind, Name, Schema string
}

func (f function) owns(e restore.Entry) bool {
	head := e.Head()
	return head == f.Name+"; Type: "+f.Kind+"; Schema: "+f.Schema ||
		strings.HasPrefix(head, f.Kind+" "+f.Name+"; Type: ") && strings.HasSuffix(head, "; Schema: "+f.Schema)
}

// readFunctions records dropped functions in u, and dumps new and changed ones.
func (s privateServer) readFunctions(ctx context.Context, o Options, conn *pgx.Conn, changed []int64,
	u *databaseUpdate) error {
	var all []function
	if err := withQualifiedNames(ctx, conn, func(tx pgx.Tx) (err error) {
		all, err = catalog.Rows[function](ctx, tx, sqlFile("functions"))
		return err
	}); err != nil {
		return err
	}

	exist := map[string]bool{}
	var wanted []function
	for _, f := range all {
		exist[f.Signature] = true
		if slices.Contains(changed, f.Part) {
			wanted = append(wanted, f)
			u.replaced = append(u.replaced, f.Signature)
		}
	}

	if err := s.administer(ctx, u.name, func(conn *pgconn.PgConn) error {
		if err := restore.Exec(ctx, conn, "SET search_path = ''"); err != nil {
			return err
		}
		have, err := query(ctx, conn, "SELECT signature FROM ("+sqlFile("functions")+") f")
		u.dropped = slices.DeleteFunc(have, func(signature string) bool { return exist[signature] })
		return err
	}); err != nil || len(wanted) == 0 {
		return err
	}

	dump, err := dumpParts(ctx, o, database{Name: u.name}, wholeDump, "--binary-upgrade", "-T", "*.*")
	if err != nil {
		return err
	}

	found := 0
	for _, e := range restore.Entries(dump[0]) {
		if e.Kind != "" && !slices.ContainsFunc(wanted, func(f function) bool { return f.owns(e) }) {
			continue
		}
		for _, kind := range []string{"FUNCTION", "PROCEDURE"} {
			if e.Kind == kind {
				e.SQL = strings.Replace(e.SQL, "\nCREATE "+kind+" ", "\nCREATE OR REPLACE "+kind+" ", 1)
				found++
			}
		}
		u.entries = append(u.entries, e)
	}

	if found != len(wanted) { // such as aggregates, and the functions of extensions
		return errFullCopy
	}
	return nil
}
