package mirror

import (
	"context"
	_ "embed"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/postgres/restore"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Sessions start with the settings that a new connection to the primary has. These can change there without the schema,
// so they are read by themselves.

var (
	//go:embed source_settings.sql
	sourceSettings string
	//go:embed defaults.sql
	defaultsSQL string
)

// sessionSettings are those that change what a statement means or returns. Custom settings are copied too.
var sessionSettings = strings.Fields(`timezone datestyle intervalstyle search_path default_text_search_config bytea_output
	extra_float_digits xmlbinary xmloption array_nulls transform_null_equals standard_conforming_strings backslash_quote
	quote_all_identifiers timezone_abbreviations lc_monetary lc_numeric lc_time`)

// plannerSettings match those that decide about plans and do not depend on the host's memory. Only predictive instances
// take them.
const plannerSettings = `^(enable_.*|.*_cost|jit|geqo.*|.*_collapse_limit|min_parallel_.*_scan_size|constraint_exclusion|` +
	`cursor_tuple_fraction|recursive_worktable_factor|plan_cache_mode|default_statistics_target)$`

// defaults are the settings that sessions of one database start with.
type defaults struct {
	Stored []restore.Settings     // by ALTER DATABASE SET and ALTER ROLE SET
	Server restore.ServerSettings // by the primary's files
	// Triggers let schema changes of published tables succeed. The agent may create them after the schema was copied.
	Triggers bool
	Absent   []string `json:",omitempty"` // as of restore.Database
}

func (d *defaults) read(ctx context.Context, conn *pgx.Conn) error {
	return conn.QueryRow(ctx, sourceSettings, sessionSettings, plannerSettings).
		Scan(&d.Stored, &d.Server, &d.Triggers, &d.Absent)
}

// publicationTriggers says whether the primary's database has those event triggers.
func (g *generation) publicationTriggers(database string) bool {
	if now := g.defaults.Load(); now != nil {
		i := slices.Index(g.info.Databases, database)
		return i < len(*now) && (*now)[i].Triggers
	}
	return slices.Contains(g.info.PublicationTriggers, database)
}

// shareServerSettings merges the server's settings of all databases: each session sees only those not overridden for
// it.
func shareServerSettings(all []*defaults) {
	server := restore.ServerSettings{}
	for _, d := range all {
		maps.Copy(server, d.Server)
	}
	for _, d := range all {
		d.Server = server
	}
}

// hidden are the server's settings that none of our sessions sees, because the agent's own role overrides them. Those
// set for all roles do not count, as they apply instead.
func (d *defaults) hidden() []string {
	names := slices.Collect(maps.Keys(d.Server))
	for _, s := range d.Stored {
		for _, v := range s.Values {
			if name, _, _ := strings.Cut(v, "="); s.Role == "" {
				names = append(names, name)
			}
		}
	}
	visible := strings.Fields(strings.ToLower(strings.Join(names, " ")))
	return slices.DeleteFunc(slices.Clone(sessionSettings), func(s string) bool { return slices.Contains(visible, s) })
}

// applyDefaults stores d in a database of the catalog server, and its server settings for all databases.
func applyDefaults(ctx context.Context, conn *pgconn.PgConn, d *defaults) error {
	names := "'{" + strings.Join(sessionSettings, ",") + "}'"
	stored := strings.NewReplacer(":settings", restore.JSON(d.Stored), ":names", names).Replace(defaultsSQL)
	if err := restore.Exec(ctx, conn, stored); err != nil {
		return err
	}
	server := maps.Clone(d.Server)
	maps.DeleteFunc(server, func(name, _ string) bool { return !slices.Contains(sessionSettings, strings.ToLower(name)) })
	return restore.Exec(ctx, conn, server.SQL())
}

// defaultsEvery is how many checks of the schema pass between two reads of the settings.
const defaultsEvery = 3

// copyDefaults copies changed session settings from the primary, in the share of time that checkShare allows.
func (w *watcher) copyDefaults(ctx context.Context, o Options, g *generation) error {
	known := g.defaults.Load()
	rest := max(defaultsEvery*o.Poll, checkShare*w.defaultsCost)
	if known != nil && (w.now == w.defaultsSeen || time.Since(w.defaultsRead) < rest) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	began := time.Now()
	now := make([]*defaults, len(w.conns))
	for i, conn := range w.conns {
		now[i] = &defaults{}
		if err := now[i].read(ctx, conn); err != nil {
			return err
		}
	}
	shareServerSettings(now)
	for i := range now {
		if known != nil && reflect.DeepEqual(now[i], (*known)[i]) {
			continue
		}
		err := g.administer(ctx, o.Databases[i], func(conn *pgconn.PgConn) error { return applyDefaults(ctx, conn, now[i]) })
		g.changes.Add(1) // some of them may be in force also after an error
		if err != nil {
			g.defaults.Store(nil)
			return err
		}
	}
	g.defaults.Store(&now)
	w.defaultsSeen, w.defaultsRead, w.defaultsCost = w.now, time.Now(), time.Since(began)
	return nil
}

// Tables are empty here, so their files and statistics say nothing of the primary's sizes. pg_class gets what the
// primary's says, as of the last VACUUM or ANALYZE of each relation, and the size functions compute from that. Reading
// the catalog locks no table on the primary, which measuring its files would.
var (
	//go:embed sizes.sql
	sizesSQL string // runs in an empty database: what is restored later must refer to the new functions
	//go:embed source_sizes.sql
	sourceSizes string
)

// sizesEvery is how many checks of the schema pass between two reads of the sizes.
const sizesEvery = 60

const applySizesSQL = `UPDATE pg_catalog.pg_class c
   SET relpages = n.relpages, reltuples = n.reltuples, relallvisible = n.relallvisible
    FROM pg_catalog.json_to_recordset($1)
         AS n(oid pg_catalog.oid, relpages pg_catalog.int4, reltuples pg_catalog.float4, relallvisible pg_catalog.int4)
  WHERE c.oid = n.oid
    AND (c.relpages, c.reltuples, c.relallvisible) IS DISTINCT FROM (n.relpages, n.reltuples, n.relallvisible)`

// copySizes copies relation sizes from the primary, in the share of time that checkShare allows.
func (w *watcher) copySizes(ctx context.Context, o Options, g *generation) error {
	if time.Since(w.sizesRead) < max(sizesEvery*o.Poll, checkShare*w.sizesCost) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	began := time.Now()
	for i, conn := range w.conns {
		var sizes []byte
		if err := conn.QueryRow(ctx, sourceSizes).Scan(&sizes); err != nil {
			return err
		}
		if err := g.administer(ctx, o.Databases[i], func(conn *pgconn.PgConn) error {
			return g.applySizes(ctx, conn, sizes)
		}); err != nil {
			return err
		}
	}
	w.sizesRead, w.sizesCost = time.Now(), time.Since(began)
	return nil
}

// applySizes stores sizes in pg_class. Relations are known by their OIDs, so it does nothing when these differ.
func (g *generation) applySizes(ctx context.Context, conn *pgconn.PgConn, sizes []byte) error {
	if !g.info.OIDsKept {
		return nil
	}
	return conn.ExecParams(ctx, applySizesSQL, [][]byte{sizes}, nil, nil, nil).Read().Err
}
