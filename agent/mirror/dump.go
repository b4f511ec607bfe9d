package mirror

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/postgres/yield"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/pace"
)

// maxLockWait limits how long the application waits for a dump's locks. It is below the usual lock_timeout of
// migrations.
const maxLockWait = time.Second

func (in *info) readPrimary(
	ctx context.Context, o Options, old *generation,
) (src *source, dumps []string, err error) {
	err = withLockRetry(ctx, o, func(dumping context.Context, dumper Options) error {
		if src, err = readSource(ctx, o, old, nil); err != nil {
			return err
		}
		in.describe(o, src)
		dumps, err = in.dumpSchemas(dumping, dumper, old, src)
		return err
	})
	return src, dumps, err
}

// withLockRetry runs read, which locks tables on the primary. If the application waits for one of these locks, read is
// canceled and retried with backoff. The allowed wait grows with each attempt, so that the copy succeeds even if the
// primary's schema changes constantly.
func withLockRetry(ctx context.Context, o Options, read func(dumping context.Context, dumper Options) error) error {
	guard := yield.New(func(ctx context.Context) (*pgx.Conn, error) { return connect(ctx, o, o.Databases[0]) })
	defer guard.Close(context.WithoutCancel(ctx))

	var lockWait time.Duration
	backoff := pace.Backoff{First: 100 * time.Millisecond, Max: 15 * time.Second, Factor: 1.7, Jitter: 0.5}
	for range backoff.Attempts(ctx) {
		dumping, name, release := guard.Hold(ctx, "foreshadow dump", lockWait)
		dumper := o
		dumper.SourceDSN = conninfo.With(o.SourceDSN, "application_name", name)
		err := read(dumping, dumper)
		if err != nil && dumping.Err() != nil {
			err = context.Cause(dumping)
		}
		release()
		if !errors.Is(err, yield.ErrWaitedFor) {
			return err
		}
		o.Log.Debug("the application waited for a lock of pg_dump; trying again", "allowed_wait", lockWait.String())
		lockWait = min(2*lockWait+25*time.Millisecond, maxLockWait)
	}
	return ctx.Err()
}

// describe records the source, with a warning for each known difference from the primary.
func (in *info) describe(o Options, src *source) {
	*in = info{Number: in.Number, Fingerprint: joinFingerprints(o, src.fingerprints)}
	for _, r := range src.roles {
		in.Roles = append(in.Roles, r.Name)
		if r.Super {
			in.Superusers = append(in.Superusers, r.Name)
		} else if r.Signals {
			in.Signallers = append(in.Signallers, r.Name)
		}
	}

	slices.Sort(in.Roles)
	for _, db := range src.databases {
		in.Databases = append(in.Databases, db.Name)
		if db.dropped != nil {
			in.Dropped++
			in.warn("%s: database was dropped or closed on the primary, or refuses the agent; its last schema is shown", db.Name)
		}
		in.Properties = append(in.Properties, db.properties())
		for _, rel := range db.Unreadable {
			in.warn("%s: %s is left out: the agent's role has no SELECT privilege on it", db.Name, rel)
		}

		in.Unreadable = append(in.Unreadable, db.Unreadable)
		if db.Defaults.Triggers {
			in.PublicationTriggers = append(in.PublicationTriggers, db.Name)
		}
		var names []string
		for _, t := range db.Locked {
			in.warn("%s: %s is locked; its definition from before the lock is shown, or none if it is new", db.Name, t.Name)
			names = append(names, t.Name)
		}
		in.Locked = append(in.Locked, names)
	}

	if names := src.databases[0].Defaults.hidden(); len(names) > 0 {
		in.warn("sessions start with PostgreSQL's default for %s: the agent's role overrides the primary's value there "+
			"(undo that with ALTER ROLE ... RESET ALL)", strings.Join(names, ", "))
	}
}

// writeInstanceFiles writes the SQL files for predictive instances: the roles, and two sections per database. If exact
// is set, the base matches the primary, and the sections are written on demand instead.
func (g *generation) writeInstanceFiles(ctx context.Context, o Options, old *generation, src *source, exact bool) error {
	if err := durable.WriteFile(g.dir.file("roles.sql"), []byte(instanceRolesSQL(src)), 0o600); err != nil {
		return err
	}
	for i, db := range src.databases {
		var err error
		var all []string
		switch {
		case db.dropped == nil && exact:
			err = durable.WriteJSON(g.dir.updatedFile(i), db)
		case db.dropped == nil:
			err = withLockRetry(ctx, o, func(dumping context.Context, dumper Options) (err error) {
				all, err = instanceSections(dumping, dumper, old, db)
				return err
			})
		default:
			all, err = instanceSections(ctx, o, old, db)
		}
		if err == nil {
			err = g.dir.writeSections(i, all)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (d directory) writeSections(i int, all []string) error {
	for k, sql := range all {
		if err := durable.WriteFile(d.instanceFile(i, sections[k]), []byte(sql), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// sections are the pg_dump sections that a predictive instance loads before and after its rows.
var sections = []string{"pre", "post"}

// instanceSections returns the SQL of each section of a database.
func instanceSections(ctx context.Context, o Options, old *generation, db database) (all []string, err error) {
	if db.dropped != nil {
		for _, section := range sections {
			sql, err := os.ReadFile(db.dropped.from.dir.instanceFile(db.dropped.index, section))
			if err != nil {
				return nil, err
			}
			all = append(all, string(sql))
		}
		return all, nil
	}
	all, err = dumpWithLocked(ctx, o, old, db, func(dump *exec.Cmd) ([]string, error) {
		return dumpSections(ctx, o, dump)
	}, "-Fc")
	for i := range all {
		all[i] = restore.Text(restore.Entries(all[i]))
	}
	return all, err
}

// dumpSections runs pg_dump into an archive and returns its sections as SQL.
func dumpSections(ctx context.Context, o Options, dump *exec.Cmd) (all []string, err error) {
	archive, err := runTool(dump)
	if err != nil {
		return nil, err
	}
	for _, section := range sections {
		cmd := tool(ctx, o, "pg_restore", "--section="+section+"-data", "-f", "-")
		cmd.Stdin = strings.NewReader(archive)
		sql, err := runTool(cmd)
		if err != nil {
			return nil, fmt.Errorf("read the dump: %w", err)
		}
		all = append(all, sql)
	}
	return all, nil
}

// dumpWithLocked dumps a database and adds the definitions of locked tables from old, which may be nil.
func dumpWithLocked(ctx context.Context, o Options, old *generation, db database,
	read func(dump *exec.Cmd) ([]string, error), args ...string) ([]string, error) {
	all, err := dumpParts(ctx, o, db, read, args...)
	if err != nil {
		return nil, err
	}
	cmd, err := old.dumpLocked(ctx, o, db, args...)
	if err != nil || cmd == nil {
		return all, err
	}
	locked, err := read(cmd)
	if err != nil {
		return nil, fmt.Errorf("dump the locked tables of %q: %w", db.Name, err)
	}
	for i := range all {
		all[i] = addMissing(all[i], locked[i])
	}
	all[0] += db.lockedPrivileges()
	return all, nil
}

// tool returns the command for a PostgreSQL program, from the server's directory or else from PATH. If no server is
// installed, running the command returns that error.
func tool(ctx context.Context, o Options, name string, args ...string) *exec.Cmd {
	var err error
	if o.BinDir == "" {
		o.BinDir, err = postgres.FindBinDir()
	}
	if path := filepath.Join(o.BinDir, name); exists(path) {
		name = path
	}
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = "/"
	if err != nil {
		cmd.Err = err
	}
	return cmd
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// runTool returns the command's standard output. An error includes its standard error.
func runTool(cmd *exec.Cmd) (string, error) {
	var out, messages strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &messages
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%w: %s", err, strings.TrimSpace(messages.String()))
	}
	return out.String(), nil
}

// dumpSchemas dumps each database with --binary-upgrade, which preserves OIDs and column numbers. Such a dump reads
// sequences. If the agent's role may not read them, dumpSchemas falls back to an ordinary dump, and each generation
// gets new OIDs.
func (in *info) dumpSchemas(ctx context.Context, o Options, old *generation, src *source) ([]string, error) {
	dump := func() ([]string, error) { return runPgDump(ctx, o, old, src, "--binary-upgrade") }
	out, err := dump()
	if err != nil && ctx.Err() == nil && (old == nil || !old.info.OIDsKept) { // an old generation with OIDs keeps serving
		ordinary, failed := runPgDump(ctx, o, old, src)
		if failed != nil {
			return nil, failed
		}
		if old == nil { // the failure may have been transient
			out, err = dump()
		}
		if err != nil && ctx.Err() == nil {
			o.Log.Warn("could not copy the schema with the primary's OIDs; captured tables cannot be read", "error", err)
			in.warn("OIDs differ from the primary's, so captured tables cannot be read: the agent's role needs the " +
				"SELECT privilege on all sequences")
			return ordinary, nil
		}
	}
	in.OIDsKept = err == nil
	return out, err
}

func wholeDump(dump *exec.Cmd) ([]string, error) {
	sql, err := runTool(dump)
	return []string{sql}, err
}

func runPgDump(ctx context.Context, o Options, old *generation, src *source, args ...string) ([]string, error) {
	var out []string
	for i, db := range src.databases {
		if db.dropped != nil {
			dump := ""
			if db.dropped.oidsKept == (len(args) > 0) { // see refuseUnrestorable
				dump = db.dropped.dump
			}
			out = append(out, dump)
			continue
		}

		dump, err := dumpWithLocked(ctx, o, old, db, wholeDump, args...)
		if err != nil {
			return nil, err
		}
		conn, err := o.session(ctx, i)
		if err == nil {
			dump[0], err = addUndumped(ctx, conn, dump[0], nil)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, dump...)
	}
	return out, nil
}

// warn records a difference from the primary. A warning about one database begins with its name and a colon.
func (in *info) warn(format string, args ...any) {
	in.Warnings = append(in.Warnings, fmt.Sprintf(format, args...))
}
