package switchover

import (
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// begin is the first step that recovery would have to undo.
func (p oldPrimary) begin(context.Context, *pgx.Conn) error {
	if err := p.s.write(p.j, func(j *journal) { j.Claim = rand.Text() }); err != nil {
		return err
	}
	return p.claim()
}

// checkpoint flushes a server in advance, to shorten the shutdown during which clients wait. If the role may not run
// CHECKPOINT, the pause is longer.
func (s *Switcher) checkpoint(ctx context.Context, conn *pgx.Conn) error {
	if _, err := conn.Exec(ctx, "CHECKPOINT"); err != nil {
		if ctx.Err() != nil || conn.IsClosed() {
			return fmt.Errorf("write a checkpoint: %w", err)
		}
		s.o.Log.Warn("no checkpoint before the switch, so clients may have to wait longer; grant pg_checkpoint",
			"error", err)
	}
	return nil
}

func (w *attempt) checkpointNew(ctx context.Context) error {
	conn, err := w.connectNew(ctx, w.s.database())
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return w.s.checkpoint(ctx, conn)
}

// holdClients pauses the pooler, which finishes running work and queues the rest.
func (s *Switcher) holdClients(ctx context.Context, _ *pgx.Conn) error {
	if s.o.Pooler == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := s.execPooler(ctx, "PAUSE"); err != nil {
		if ctx.Err() != nil {
			return sqlerr.New(sqlerr.ObjectInUse, "clients of PgBouncer did not finish within %s", stepTimeout)
		}
		return fmt.Errorf("pause PgBouncer: %w", err)
	}
	return nil
}

// stop shuts the old primary down cleanly, which sends all WAL to its standbys and subscribers.
func (p oldPrimary) stop(ctx context.Context, conn *pgx.Conn) error {
	var mark history.LSN
	if err := conn.QueryRow(ctx, "SELECT (pg_current_wal_flush_lsn() - '0/0')::int8").Scan(&mark); err != nil {
		return err
	}
	if err := p.s.write(p.j, func(j *journal) { j.Mark, j.Stopped = mark, time.Now() }); err != nil {
		return err
	}
	return p.shutDown(ctx)
}

func (p oldPrimary) shutDown(ctx context.Context) error {
	command := p.s.stopCommand(&p.j.Old)
	if command == "" {
		return p.Stop(ctx)
	}
	if err := run(ctx, command); err != nil {
		return fmt.Errorf("stop the primary with %s: %w", command, err)
	}
	for p.Running() {
		if !pace.Sleep(ctx, pollEvery) {
			return context.Cause(ctx)
		}
	}
	return nil
}

const pollEvery = 5 * time.Millisecond

// confirm verifies that the old primary shut down cleanly, and that the archive has all its WAL.
func (p oldPrimary) confirm(ctx context.Context, _ *pgx.Conn) error {
	last, err := p.ControlFile(ctx)
	if err != nil {
		return err
	}
	if p.Running() {
		return errStartedAgain
	}
	if last.State != postgres.ShutDown {
		return fmt.Errorf("the primary has not stopped cleanly: its control file says %q", last.State)
	}
	commit, err := p.lastCommit(ctx, last)
	if err != nil {
		p.s.o.Log.Error("could not find the old primary's last commit; the history will have a gap", "error", err)
	}
	if err := p.s.write(p.j, func(j *journal) { j.Last, j.LastCommit = last, commit }); err != nil {
		return err
	}
	return p.archived()
}

// archived verifies that no WAL segment is waiting to be archived. The archiver exits with the primary even after a
// failure, and neither a standby nor the new primary would archive that segment, so no backup could be recovered past
// it.
func (p oldPrimary) archived() error {
	if !p.j.Old.Archive {
		return nil
	}
	waiting, err := filepath.Glob(filepath.Join(p.Dir(), "pg_wal", "archive_status", "*.ready"))
	if err == nil && len(waiting) > 0 {
		err = sqlerr.New(sqlerr.ObjectNotInState, "the primary stopped before its WAL was archived; files missing: %d", len(waiting)).
			WithHint("Its server log says why they could not be archived.")
	}
	return err
}

// receiveTimeout is how long the last WAL may take to reach the successor after the old primary has stopped.
const receiveTimeout = 2 * time.Second

// replayed waits until the successor has replayed the old primary's shutdown checkpoint.
func (w *attempt) replayed(ctx context.Context) error {
	conn, err := w.connectNew(ctx, w.s.database())
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	for began := time.Now(); ; {
		var received, replayed bool
		if err := conn.QueryRow(ctx, `SELECT greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) > $1::pg_lsn,
			pg_last_wal_replay_lsn() > $1::pg_lsn`, w.j.Last.Checkpoint.String()).Scan(&received, &replayed); err != nil {
			return fmt.Errorf("read the successor's WAL position: %w", err)
		}
		if replayed {
			return nil
		}
		if !received && time.Since(began) > receiveTimeout {
			return fmt.Errorf("the successor did not receive the end of the primary's WAL, at %s", w.j.Last.Checkpoint)
		}
		if !pace.Sleep(ctx, pollEvery) {
			return context.Cause(ctx)
		}
	}
}

// readOnlySettings holds the successor's settings while there is no primary. Clients must not write before the capture
// slots exist. Autovacuum is off because it would consume transaction IDs, and an unchanged ID proves that nothing was
// written. Streaming is off because at the old primary's address the successor would connect to itself, and a retry
// could delay promotion by five seconds.
const readOnlySettings = "default_transaction_read_only = 'on'\nautovacuum = 'off'\nprimary_conninfo = ''\n" +
	"wal_retrieve_retry_interval = '10ms'\n"

// planSettings computes the successor's settings before and after the switchover. They are in postgresql.auto.conf,
// which overrides the other files.
func (w *attempt) planSettings(ctx context.Context) error {
	before, err := w.new.Control().ReadFile(autoConf)
	if err != nil {
		return err
	}
	w.j.Before, w.j.After = string(before), string(before)
	if !w.j.Plan.TakeAddress {
		return nil
	}

	conn, err := w.connectNew(ctx, w.s.database())
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	var sockets string
	if err := conn.QueryRow(ctx, "SHOW unix_socket_directories").Scan(&sockets); err != nil {
		return err
	}
	old := w.j.Old
	w.j.After, err = withSettings(w.j.Before, map[string]string{"port": strconv.Itoa(old.Port), "listen_addresses": old.Listen,
		"unix_socket_directories": mergeDirs(old.Sockets, sockets), "unix_socket_group": old.Group,
		"unix_socket_permissions": old.Mode})
	return err
}

func mergeDirs(lists ...string) string {
	var all []string
	for dir := range strings.SplitSeq(strings.Join(lists, ","), ",") {
		if dir = strings.TrimSpace(dir); dir != "" && !slices.Contains(all, dir) {
			all = append(all, dir)
		}
	}
	return strings.Join(all, ", ")
}

const autoConf = "postgresql.auto.conf"

func withSettings(text string, set map[string]string) (string, error) {
	var kept strings.Builder
	for line := range strings.Lines(text) {
		name, _, _ := strings.Cut(line, "=")
		if _, changed := set[strings.TrimSpace(name)]; !changed {
			kept.WriteString(strings.TrimRight(line, "\n") + "\n")
		}
	}
	added, err := postgres.FormatSettings(set)
	return kept.String() + added, err
}

// takeAddress makes the successor read-only and, if planned, gives it the old primary's address.
func (w *attempt) takeAddress(ctx context.Context) error {
	c := w.new.Control()
	if err := c.WriteFile(autoConf, []byte(w.j.After+readOnlySettings)); err != nil {
		return err
	}
	if !w.j.Plan.TakeAddress {
		return c.Reload()
	}
	if err := c.Stop(ctx); err != nil {
		return err
	}
	err := c.Start(ctx)
	if err != nil && w.old.Running() { // the old primary holds the address again
		return errStartedAgain
	}
	return err
}

var errStartedAgain = sqlerr.New(sqlerr.ObjectNotInState, "something has started the old primary again").
	WithHint("Set successor.stop and successor.start to the commands of its service manager.")

// noRecoveryTarget clears any recovery target left by an earlier restore, at which the standby could promote itself.
const noRecoveryTarget = "\n# A standby has no end to recover to.\nrecovery_target = ''\nrecovery_target_lsn = ''\n" +
	"recovery_target_name = ''\nrecovery_target_time = ''\nrecovery_target_xid = ''\nrecovery_target_timeline = 'latest'\n"

func (p oldPrimary) makeStandby() error {
	text, err := p.ReadFile(autoConf)
	if err != nil {
		return err
	}
	if err := p.WriteFile(autoConf, []byte(strings.ReplaceAll(string(text), noRecoveryTarget, "")+noRecoveryTarget)); err != nil {
		return err
	}
	return p.WriteFile(postgres.StandbySignal, nil)
}

func (p oldPrimary) makePrimary() error {
	if err := durable.Remove(filepath.Join(p.Dir(), postgres.StandbySignal)); err != nil {
		return err
	}
	text, err := p.ReadFile(autoConf)
	if before := strings.ReplaceAll(string(text), noRecoveryTarget, ""); err == nil && before != string(text) {
		return p.WriteFile(autoConf, []byte(before))
	}
	return err
}

// fence ensures that the old primary starts as a standby from now on, for example under a service manager or after a
// reboot.
func (p oldPrimary) fence(ctx context.Context, _ *pgx.Conn) error {
	if err := p.makeStandby(); err != nil {
		return err
	}
	return p.fenced(ctx)
}

// arm records that the successor may be promoted. It runs only after the old primary has been fenced.
func (w *attempt) arm(ctx context.Context) error {
	if err := w.replayed(ctx); err != nil { // the successor may have been restarted
		return err
	}
	return w.s.write(w.j, func(j *journal) { j.Promoting = true })
}

// fenced verifies that the old primary has not run since it stopped.
func (p oldPrimary) fenced(ctx context.Context) error {
	now, err := p.ControlFile(ctx)
	if err == nil && (p.Running() || now != p.j.Last) {
		err = errStartedAgain
	}
	return err
}

func (w *attempt) dsn(database string) string {
	if w.j.coordinates() {
		return conninfo.With(w.s.dsnAt(w.j.Host, w.j.Port), "dbname", database)
	}
	dsn := w.new.DSN(database)
	now, err := w.new.Control().ReadFile(autoConf)
	if err != nil || !w.j.Plan.TakeAddress || string(now) == w.j.Before {
		return dsn
	}
	dsn = conninfo.With(dsn, "port", strconv.Itoa(w.j.Old.Port))
	own, err1 := conninfo.Parse(dsn)
	agent, err2 := conninfo.Parse(w.s.o.DSN)
	if err1 == nil && err2 == nil && !strings.HasPrefix(own.Host, "/") { // it may no longer listen on that host
		dsn = conninfo.With(dsn, "host", w.old.host(agent))
	}
	return dsn
}

func (w *attempt) connectNew(ctx context.Context, database string) (*pgx.Conn, error) {
	conn, err := connect(ctx, w.dsn(database))
	if err != nil {
		return nil, fmt.Errorf("connect to the successor: %w", err)
	}
	return conn, nil
}
