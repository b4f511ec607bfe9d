package successor

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"foreshadow/agent/postgres"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/sql/units"
)

//go:embed settings.sql
var settingsSQL string

//go:embed custom.sql
var customSQL string

// readSettings returns the primary's non-default settings from its configuration files, command line and ALTER SYSTEM.
func (src source) readSettings(ctx context.Context) (map[string]string, error) {
	cfg, err := conninfo.Parse(src.dsn) // conninfo.Session would override the timeouts
	if err != nil {
		return nil, err
	}
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("connect to the primary: %w", err)
	}
	defer conn.Close(context.WithoutCancel(ctx))

	rows, err := catalog.Rows[struct {
		Name, Value string
		Overridden  bool
	}](ctx, conn, settingsSQL)
	all := map[string]string{}
	var hidden, ask []string
	for _, r := range rows {
		all[r.Name] = r.Value
		if r.Overridden {
			hidden, ask = append(hidden, r.Name), append(ask, "SHOW "+r.Name)
		}
	}
	if err == nil {
		err = readCustom(ctx, conn, all)
	}
	if err != nil || len(hidden) == 0 {
		return all, err
	}

	shown, err := src.replication(ctx, ask...)
	for i, row := range shown {
		all[hidden[i]] = row[0]
	}
	return all, err
}

// readCustom adds the custom settings of extensions and applications. If the role may not read them, they are omitted,
// and the plan notes that.
func readCustom(ctx context.Context, conn *pgx.Conn, all map[string]string) error {
	var may bool // check first, or the primary would log an error each time
	err := conn.QueryRow(ctx, "SELECT has_function_privilege('pg_show_all_file_settings()', 'EXECUTE')").Scan(&may)
	if err != nil || !may {
		return err
	}
	custom, err := catalog.Map[string, string](ctx, conn, customSQL)
	maps.Copy(all, custom)
	return err
}

// settings returns a successor's settings: the primary's, raised to the planned values, plus those specific to the
// standby.
func (cf *configurer) settings(s *successor, primary map[string]string) map[string]string {
	c, all := s.record.Config, maps.Clone(primary)
	for name, planned := range c.Machine.Settings {
		all[name] = larger(planned, all[name])
	}
	if all["archive_mode"] == "always" { // the standby must not archive the same WAL as the primary
		all["archive_mode"] = "on"
	}

	maps.Copy(all, map[string]string{
		"listen_addresses": cf.host, "port": strconv.Itoa(cf.port), "unix_socket_directories": s.socketDir(),
		"cluster_name": c.Name, "hot_standby": "on", "primary_slot_name": c.Burden.Slot,
		"primary_conninfo":  cf.source.primaryConnInfo(s),
		"logging_collector": "on", "log_directory": "log",
	})
	if all["log_filename"] == "" { // keep one week of logs, because nothing else removes them
		all["log_filename"], all["log_truncate_on_rotation"] = "postgresql-%a.log", "on"
	}

	if c.Machine.Prewarm {
		preload := libraries(all["shared_preload_libraries"])
		if !slices.Contains(preload, prewarmLibrary) {
			preload = append(preload, prewarmLibrary)
		}
		all["shared_preload_libraries"] = strings.Join(preload, ",")
		all["pg_prewarm.autoprewarm"] = "on"
		all["pg_prewarm.autoprewarm_interval"] = strconv.Itoa(int(cf.dumpCache.Seconds())) + "s"
	}
	return all
}

type server interface {
	Dir() string
	Command(ctx context.Context, tool string, args ...string) *exec.Cmd
}

// unknownSettings returns the settings that this host's PostgreSQL does not recognize. The primary may run a newer minor
// release.
func (cf *configurer) unknownSettings(ctx context.Context, on server, settings map[string]string) (names []string, err error) {
	has := func(name string) bool {
		return on.Command(ctx, "postgres", "-C", name, "-D", on.Dir(), "-c", "config_file=/dev/null").Run() == nil
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if _, known := cf.known.Load(name); known || strings.Contains(name, ".") { // custom settings are always accepted
			continue
		}
		switch {
		case has(name):
			cf.known.Store(name, true)
		case !has("port"):
			return nil, errors.New("could not query the settings of this host's PostgreSQL")
		default:
			names = append(names, name)
		}
	}
	return names, nil
}

// larger returns the greater of two numbers or sizes, or planned if either cannot be parsed.
func larger(planned, current string) string {
	a, err1 := units.ParseSize(planned)
	b, err2 := units.ParseSize(current)
	if err1 == nil && err2 == nil && b > a {
		return current
	}
	return planned
}

// passwordFile returns the path of a successor's replication password file. It is outside the data directory, so that
// backups taken after a promotion do not contain it.
func (s *successor) passwordFile() string { return filepath.Join(s.dir, "pgpass") }

func (src source) primaryConnInfo(s *successor) string {
	dsn := conninfo.WithoutPassword(src.dsn)
	if cfg, err := conninfo.Parse(src.dsn); err == nil && len(cfg.Fallbacks) == 0 { // libpq's defaults differ from pgx's
		dsn = conninfo.With(dsn, "host", cfg.Host, "port", strconv.Itoa(int(cfg.Port)))
	}
	return conninfo.With(dsn, "user", src.role, "passfile", s.passwordFile(), "application_name", s.record.Config.Burden.Slot)
}

func (src source) password() []byte {
	cfg, err := conninfo.Parse(src.dsn)
	if err != nil || cfg.Password == "" {
		return nil
	}
	return conninfo.Pgpass(cfg.Password)
}

const settingsHeader = "# As on the primary when this was written. Foreshadow keeps it so until this server takes over.\n"

// configurer writes the configuration files of successors.
type configurer struct {
	source                source
	host                  string // of Options.Listen
	port                  int
	agentUser, serverUser string        // OS users; serverUser is Options.OSUser
	dumpCache             time.Duration // pg_prewarm.autoprewarm_interval
	known                 sync.Map      // settings that this host's PostgreSQL recognizes
}

// configure copies the primary's current settings, authentication files and certificates to a successor, and reports
// whether anything changed. Some settings take effect only after a restart.
func (cf *configurer) configure(ctx context.Context, conn *pgx.Conn, s *successor) (changed bool, err error) {
	c := s.record.Config
	p, err := cf.source.readPrimary(ctx, conn, c.Burden.Slot)
	if err != nil {
		return false, err
	}
	if err := p.refuseTablespaces(); err != nil {
		return false, err
	}
	primary, err := cf.source.readSettings(ctx)
	if err != nil {
		return false, err
	}

	settings := cf.settings(s, primary)
	unknown, err := cf.unknownSettings(ctx, s.control, settings)
	if err != nil {
		return false, err
	}
	maps.DeleteFunc(settings, func(name, _ string) bool { return slices.Contains(unknown, name) })
	files, err := cf.source.tlsFiles(ctx, conn, p, s.control, settings)
	if err != nil {
		return false, err
	}

	logins, err := cf.authFiles(ctx, conn, p, s.control)
	if err != nil {
		return false, err
	}
	text, err := postgres.FormatSettings(settings)
	if err != nil {
		return false, err
	}

	maps.Copy(files, logins)
	files["postgresql.conf"] = []byte(settingsHeader + text)
	files[s.passwordFile()] = cf.source.password()
	for name, content := range files {
		other, err := writeIfChanged(s.control, name, content)
		changed = changed || other
		if err != nil {
			return true, err
		}
	}
	return changed, nil
}

// writeIfChanged writes a server's file if its content differs, and reports whether it did.
func writeIfChanged(c *postgres.Control, name string, content []byte) (changed bool, err error) {
	if old, err := c.ReadFile(name); err == nil && bytes.Equal(old, content) {
		return false, nil
	}
	return true, c.WriteFile(name, content)
}
