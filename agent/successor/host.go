package successor

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"foreshadow/agent/postgres/catalog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"foreshadow/agent/postgres"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
)

// dependency is a dependency of a database on its host: an extension, a locale or a user-defined collation.
type dependency struct{ kind, name string }

// versions maps dependencies to their versions. A dependency that a host lacks is absent or has an empty version.
type versions map[dependency]string

//go:embed host.sql
var hostSQL string

//go:embed layout.sql
var layoutSQL string

func versionsOf(list []catalog.Dependency, err error) (versions, error) {
	all := versions{}
	for _, d := range list {
		all[dependency{d.Kind, d.Name}] = d.Version
	}
	return all, err
}

// checkHost returns an error if this host's binaries, locales or extensions cannot run the successor. It queries a
// small temporary server before anything is copied. A different collation version would make indexes miss rows
// silently. Less serious differences are added to the plan.
func (pl planner) checkHost(ctx context.Context, conn *pgx.Conn, p primary, settings map[string]string, c *Config) error {
	var cpu, layout, ownCPU, ownLayout string
	if err := conn.QueryRow(ctx, layoutSQL).Scan(&cpu, &layout); err != nil {
		return err
	}
	used, err := versionsOf(catalog.Dependencies(ctx, conn))
	if err != nil {
		return fmt.Errorf("read extensions and collations: %w", err)
	}

	server, err := pl.probe(ctx, p, nil)
	if err != nil {
		return err
	}
	defer func() { _ = server.Destroy(context.WithoutCancel(ctx)) }()
	if err := findBackup(ctx, server); err != nil {
		return err
	}

	own, err := pgx.Connect(ctx, server.DSN(postgres.Superuser, "postgres"))
	if err != nil {
		return err
	}
	defer own.Close(context.WithoutCancel(ctx))

	if err := own.QueryRow(ctx, layoutSQL).Scan(&ownCPU, &ownLayout); err != nil {
		return err
	}
	if cpu != ownCPU || layout != ownLayout {
		return sqlerr.New(sqlerr.FeatureNotSupported, "this host cannot run the primary's data directory").
			WithDetail("The primary runs on %s (%s), this host on %s (%s).", cpu, layout, ownCPU, ownLayout).
			WithHint("Use a host with the same architecture and the same build options of PostgreSQL.")
	}
	if _, err := own.Exec(ctx, "SELECT pg_import_system_collations('pg_catalog')"); err != nil { // locales installed since initdb
		return err
	}

	has, err := versionsOf(catalog.Rows[catalog.Dependency](ctx, own, hostSQL))
	if err != nil {
		return err
	}
	if err := has.require(used); err != nil {
		return err
	}

	if err := findLibraries(ctx, own, settings["shared_preload_libraries"]); err != nil {
		return err
	}
	c.Machine.Prewarm = findLibraries(ctx, own, prewarmLibrary) == nil
	unknown, err := pl.config.unknownSettings(ctx, server, settings)
	if len(unknown) > 0 {
		c.Notes = append(c.Notes, "It runs without settings that this host's release of PostgreSQL does not have: "+
			strings.Join(unknown, ", ")+".")
	}
	return err
}

// checkHugePages returns an error if the primary requires huge pages and this host has too few for the successor.
func (pl planner) checkHugePages(ctx context.Context, p primary, buffers string) error {
	if p.hugePages != "on" {
		return nil
	}
	server, err := pl.probe(ctx, p, map[string]string{"huge_pages": "on", "shared_buffers": buffers})
	if err != nil {
		return sqlerr.New(sqlerr.OutOfMemory, "this host has less than %s of free huge pages, which the successor needs to start",
			buffers).WithDetail("The primary has huge_pages = on. %v.", err).
			WithHint("Raise vm.nr_hugepages, or set huge_pages = try on the primary.")
	}
	return server.Destroy(context.WithoutCancel(ctx))
}

// probe starts an empty server with the binaries that would run the successor.
func (pl planner) probe(ctx context.Context, p primary, settings map[string]string) (*postgres.Server, error) {
	binDir := pl.opts.BinDir
	if binDir == "" {
		var err error
		if binDir, err = postgres.FindMajor(p.major); err != nil {
			return nil, err
		}
	}

	major, err := postgres.Major(binDir)
	if err != nil {
		return nil, err
	}
	if major != p.major {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported, "the primary runs PostgreSQL %d, but this host has %d", p.major, major).
			WithHint("Install PostgreSQL %d on this host and set server.pg-bin to its directory.", p.major)
	}
	dir, err := os.MkdirTemp(pl.opts.Dir, probePrefix)
	if err != nil {
		return nil, err
	}

	all := map[string]string{"shared_buffers": "1MB", "max_connections": "10", "fsync": "off", "autovacuum": "off"}
	maps.Copy(all, settings)
	server, err := postgres.Create(ctx, postgres.Options{BinDir: binDir, Dir: dir, OSUser: pl.opts.OSUser, Log: pl.opts.Log,
		Settings: all})
	if err == nil {
		if err = server.Start(ctx); err == nil {
			return server, nil
		}
		_ = server.Destroy(context.WithoutCancel(ctx))
	}
	_ = os.RemoveAll(dir)
	return nil, fmt.Errorf("try this host's PostgreSQL: %w", err)
}

const probePrefix = "probe-"

// findBackup returns an error unless pg_basebackup of the same or a newer major version is installed.
func findBackup(ctx context.Context, server *postgres.Server) error {
	output, _ := server.Command(ctx, "pg_basebackup", "--version").Output() // empty if it is not installed
	_, version, _ := strings.Cut(string(output), "(PostgreSQL) ")
	major := 0
	_, _ = fmt.Sscan(version, &major) // also 18beta1
	if major < server.Version() {
		return sqlerr.New(sqlerr.FeatureNotSupported, "this host has no pg_basebackup of PostgreSQL %d", server.Version()).
			WithHint("Install PostgreSQL's client programs, on Debian postgresql-client-%d.", server.Version())
	}
	return nil
}

func (v versions) sorted() []dependency {
	return slices.SortedFunc(maps.Keys(v), func(a, b dependency) int {
		return cmp.Or(strings.Compare(a.kind, b.kind), strings.Compare(a.name, b.name))
	})
}

// require returns an error for the first dependency that the host lacks or has in another version.
func (v versions) require(used versions) error {
	for _, n := range used.sorted() {
		is, there := v[n]
		switch want := used[n]; {
		case n.kind == "extension" && !there:
			return sqlerr.New(sqlerr.FeatureNotSupported, "extension %q of the primary is not installed on this host", n.name).
				WithHint("Install the package that has it, in the primary's version %s.", want)
		case n.kind == "locale" && !there:
			return sqlerr.New(sqlerr.FeatureNotSupported, "this host has no locale %q, which the primary uses", n.name).
				WithHint("Install it, on Debian with dpkg-reconfigure locales.")
		case n.kind == "locale" && is != want:
			return sqlerr.New(sqlerr.FeatureNotSupported, "collation %q has version %s on the primary and %s on this host",
				n.name, cmp.Or(want, "none"), cmp.Or(is, "none")).
				WithDetail("Indexes on text would miss rows there.").
				WithHint("Use the same release of the operating system on both hosts.")
		}
	}
	return nil
}

func findLibraries(ctx context.Context, own *pgx.Conn, preload string) error {
	var dir string
	if err := own.QueryRow(ctx, "SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR'").Scan(&dir); err != nil {
		return err
	}
	for _, name := range libraries(preload) {
		path := strings.Replace(name, "$libdir", dir, 1)
		if !strings.Contains(path, "/") {
			path = filepath.Join(dir, path)
		}
		if _, err := os.Stat(strings.TrimSuffix(path, ".so") + ".so"); err != nil {
			return sqlerr.New(sqlerr.FeatureNotSupported, "library %q, which the primary preloads, is not installed on this host",
				name).WithHint("Install the package that has it.")
		}
	}
	return nil
}

func libraries(list string) []string {
	var out []string
	for name := range strings.SplitSeq(list, ",") {
		if name = strings.Trim(strings.TrimSpace(name), `"`); name != "" {
			out = append(out, name)
		}
	}
	return out
}
