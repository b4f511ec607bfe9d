package mirror

import (
	"context"
	"errors"
	"fmt"
	"foreshadow/agent/postgres/catalog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// Extension functions read their configuration tables; for example, PostGIS reads spatial_ref_sys. These are therefore
// the only tables with rows on the private server. They are loaded into the base, and replaced in place when they
// change. The functions read them without row-level security.

// maxConfiguration is the size in bytes above which a configuration table stays empty. spatial_ref_sys has 7 MB.
const maxConfiguration = 32 << 20

// maxRead is the maximum size in bytes of a result from the primary.
const maxRead = 64 << 20

// rowSession holds the settings for reading rows from the primary as text.
var rowSession = conninfo.Settings{
	"statement_timeout": "60000", "lock_timeout": "5000", "default_transaction_read_only": "on",
	"datestyle": "ISO, YMD", "intervalstyle": "iso_8601", "extra_float_digits": "3", "row_security": "off",
}

// ReadPrimary runs a query on the primary with parameters in binary format, and returns its rows as text.
func (m *Mirror) ReadPrimary(ctx context.Context, database, sql string, params [][]byte, oids []uint32) ([][][]byte, error) {
	return readRows(ctx, m.opts, database, sql, params, oids)
}

// readRows implements ReadPrimary. If the application waits for the query's locks, the query is canceled and retried.
func readRows(ctx context.Context, o Options, database, sql string, params [][]byte, oids []uint32) (
	rows [][][]byte, err error) {
	o.Databases = []string{database}
	err = withLockRetry(ctx, o, func(reading context.Context, reader Options) error {
		conn, err := connectWith(reading, reader, database, rowSession)
		if err != nil {
			return err
		}
		defer conn.Close(ctx)

		result := conn.PgConn().ExecParams(reading, sql, params, oids, slices.Repeat([]int16{1}, len(params)), nil)
		rows = nil
		for size := 0; result.NextRow(); {
			row := slices.Clone(result.Values())
			for i := range row {
				row[i], size = slices.Clone(row[i]), size+len(row[i])
			}
			rows = append(rows, row)
			if size > maxRead {
				return sqlerr.New(sqlerr.ProgramLimitExceeded, "the statement would read more than %d MB from the primary", maxRead>>20).
					WithHint("Select fewer rows, or run it on the primary.")
			}
		}
		_, err = result.Close()
		return err
	})
	return rows, err
}

// configurationTable is a row of configuration.sql.
type configurationTable struct{ OID, Name, Columns string }

// configured maps the OID of each copied configuration table to the version of its rows.
type configured map[string]string

var errNotConfigured = errors.New("a configuration table cannot be copied")

// configure copies the configuration tables whose version differs from the one in have, and updates have. If add is
// set, it also copies tables that are missing from have, and skips tables that fail.
func configure(ctx context.Context, o Options, g *generation, database string, have configured, add bool) error {
	i := slices.Index(o.Databases, database)
	if i < 0 || !g.info.OIDsKept || len(have) == 0 && !add {
		return nil
	}
	primary, err := o.session(ctx, i)
	if err != nil {
		return err
	}

	tables, err := catalog.Rows[configurationTable](ctx, primary, sqlFile("configuration"), maxConfiguration)
	if err != nil {
		return fmt.Errorf("list the configuration tables of extensions: %w", err)
	}
	for oid := range have {
		if !slices.ContainsFunc(tables, func(t configurationTable) bool { return t.OID == oid }) {
			return errNotConfigured
		}
	}

	for _, t := range tables {
		if _, copied := have[t.OID]; !copied && !add {
			continue
		}
		switch err := t.copy(ctx, o, g, primary, database, have); {
		case err != nil && add:
			o.Log.Warn("functions of an extension cannot read its configuration table", "table", t.Name, "error", err)
		case err != nil:
			return fmt.Errorf("%w: %w", errNotConfigured, err)
		}
	}
	return nil
}

const lockNotAvailable = "55P03"

// copy copies the table's rows unless have holds their current version. A locked table keeps its old rows.
func (t configurationTable) copy(
	ctx context.Context, o Options, g *generation, primary *pgx.Conn, database string, have configured,
) error {
	results, err := primary.PgConn().Exec(ctx, "SET LOCAL lock_timeout = 100; "+
		"SELECT concat(count(*), ' ', sum(xmin::text::int8)) FROM ONLY "+t.Name).ReadAll()
	if e := new(pgconn.PgError); errors.As(err, &e) && e.Code == lockNotAvailable && have[t.OID] != "" {
		return nil
	} else if err != nil {
		return err
	}

	version := string(results[1].Rows[0][0])
	if version == have[t.OID] {
		return nil
	}
	rows, err := readRows(ctx, o, database, "SELECT ARRAY(SELECT concat(t.*) FROM ONLY "+t.Name+" t)", nil, nil)
	if err != nil {
		return err
	}

	return g.server.administer(ctx, database, func(conn *pgconn.PgConn) error {
		owner, err := query(ctx, conn, "SELECT max(relowner::regrole::text) FROM pg_class WHERE oid = $1", t.OID)
		if err == nil {
			err = restore.Exec(ctx, conn, sqlFile("configure")+"ALTER FUNCTION pg_temp.replace_rows OWNER TO "+owner[0])
		}
		if err == nil {
			_, err = query(ctx, conn, "SELECT pg_temp.replace_rows($1, $2, $3)", t.Name, t.Columns, string(rows[0][0]))
		}
		if err == nil {
			have[t.OID] = version
		}
		return err
	})
}

// configureBase copies the configuration tables of a database that has just been restored.
func (g *generation) configureBase(ctx context.Context, o Options, conn *pgconn.PgConn, database string) error {
	have := configured{}
	if err := configure(ctx, o, g, database, have, true); err != nil || len(have) == 0 {
		return err
	}
	if g.info.Configured == nil {
		g.info.Configured = map[string]configured{}
	}
	g.info.Configured[database] = have
	return setForDatabase(ctx, conn, database, "configuration_tables", strings.Join(slices.Sorted(maps.Keys(have)), " "))
}

// setForDatabase stores a setting that describes the private server to the SQL engine.
func setForDatabase(ctx context.Context, conn *pgconn.PgConn, database, name, value string) error {
	return restore.Exec(ctx, conn, fmt.Sprintf("ALTER DATABASE %s SET foreshadow.%s = %s", quote.Ident(database),
		name, quote.Literal(value)))
}

// reconfigure refreshes the configuration tables of a running generation.
func (g *generation) reconfigure(ctx context.Context, o Options) error {
	if g.configured == nil {
		g.configured = map[string]configured{}
		for database, have := range g.info.Configured {
			g.configured[database] = maps.Clone(have)
		}
	}
	for database, have := range g.configured {
		if err := configure(ctx, o, g, database, have, false); err != nil {
			return err
		}
	}
	return nil
}

// copyConfiguration calls reconfigure, rate-limited by checkShare. It reports whether a full schema copy is needed
// because a table can no longer be copied.
func (w *watcher) copyConfiguration(ctx context.Context, o Options, g *generation) (changed bool, err error) {
	if w.now == w.configurationSeen || time.Since(w.configurationRead) < checkShare*w.configurationCost {
		return false, nil
	}
	began := time.Now()
	err = g.reconfigure(ctx, o)
	w.configurationSeen, w.configurationRead, w.configurationCost = w.now, time.Now(), time.Since(began)
	if errors.Is(err, errNotConfigured) {
		return true, nil
	}
	return false, err
}
