package successor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/machine"
	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// Create builds an approved plan and returns when the standby has caught up with the primary. It is idempotent by hash:
// a second call waits for the first, and a call after an agent crash restarts the build. An error or cancellation
// leaves neither files nor a slot.
func (k *Keeper) Create(ctx context.Context, c Config, hash string, request int64) error {
	if k.opts.Excludes {
		return errExcludes
	}
	if c.Role != "successor" || !instanceName.MatchString(c.Name) {
		return sqlerr.New(sqlerr.InvalidParameterValue, "not a plan of a successor: %q", c.Name)
	}
	building, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s, mine, err := k.registry.claim(c, hash, request, cancel)
	if err != nil {
		return err
	}
	if !mine {
		return k.registry.await(ctx, s)
	}
	return k.construct(building, s)
}

var errExcludes = sqlerr.New(sqlerr.ObjectNotInState, "an agent with source.exclude cannot build a successor").
	WithDetail("A successor is a physical copy of the primary, so it would contain the excluded values.").
	WithHint("Build the standby with another tool, or on an agent that excludes nothing.")

// errStopping cancels builds at shutdown. They restart with the agent.
var errStopping = sqlerr.New(sqlerr.AdminShutdown, "agent is shutting down")

// construct runs a claimed build and cleans up after a failure. A failed rebuild of an existing successor is retried
// later.
func (k *Keeper) construct(ctx context.Context, s *successor) error {
	k.building.Lock()
	defer k.building.Unlock()

	name, began := s.record.Config.Name, k.opts.Now()
	var retryAt time.Time
	step, end := k.opts.Track("build", name)
	err := k.build(ctx, s, func(phase string, done, total int64, unit string) {
		step(phase, done, total, unit)
		k.registry.show(s, phase, done, total)
	})
	if err != nil {
		err = fmt.Errorf("build successor %q: %w", name, err)
		clearing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		clear := k.remove
		if s.record.Built {
			clear = k.clear
			s.failures++
			backoff := pace.Backoff{First: max(5*time.Second, k.opts.Now().Sub(began)), Max: maxRetryDelay}
			retryAt = k.opts.Now().Add(backoff.Pause(s.failures))
		}
		if left := clear(clearing, s); left != nil {
			k.opts.Log.Warn("could not clean up a successor; will retry later", "successor", name, "error", left)
		}
	} else {
		s.failures = 0
	}

	end(err)
	k.registry.locked(func() {
		s.err, s.cancel, s.items, s.retryAt = err, nil, nil, retryAt
		close(s.done)
	})
	return err
}

// A failed rebuild is retried with exponential backoff, because each attempt copies all data from the primary.
const maxRetryDelay = 12 * time.Hour

// RetryAt returns when the last of the failed rebuilds is tried again, or the zero time if none has failed.
func (k *Keeper) RetryAt() (at time.Time) {
	for _, s := range k.registry.all() {
		k.registry.locked(func() {
			if s.retryAt.After(at) {
				at = s.retryAt
			}
		})
	}
	return at
}

func (k *Keeper) build(ctx context.Context, s *successor, step func(string, int64, int64, string)) error {
	c := s.record.Config
	s.comparison, s.configured = comparison{}, time.Time{} // discard the state of the previous build
	if err := s.control.MakeDir(s.dir); err != nil {
		return err
	}
	if err := k.registry.update(s, func(r *record) { r.State = Building }); err != nil { // record the build before creating anything
		return err
	}
	if err := k.clear(ctx, s); err != nil {
		return err
	}

	free, _, err := machine.Disk(k.opts.Dir)
	if err == nil && free < c.Size.Needed {
		err = sqlerr.New(sqlerr.DiskFull, "%s are free in %s, but %s are needed", units.Size(free), k.opts.Dir,
			units.Size(c.Size.Needed))
	}
	if err != nil {
		return err
	}

	conn, err := k.source.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	id, err := k.source.identify(ctx)
	if err != nil {
		return err
	}
	if id != c.Of.SystemID {
		return sqlerr.New(sqlerr.ObjectNotInState, "the primary is not the one in the plan")
	}
	p, err := k.source.readPrimary(ctx, conn, c.Burden.Slot)
	if err != nil {
		return err
	}
	if p.tablespaces != "" {
		return p.refuseTablespaces()
	}

	if err := k.makeSlot(ctx, conn, s); err != nil {
		return err
	}

	return k.withLimits(ctx, c, step, func(ctx context.Context) error {
		if err := k.copy(ctx, s); err != nil {
			return err
		}
		if _, err := k.config.configure(ctx, conn, s); err != nil {
			return err
		}
		hot, err := k.source.hot(ctx, c)
		if err != nil { // the cache is warmed after the next comparison
			k.opts.Log.Warn("a successor starts with an empty cache", "successor", c.Name, "error", err)
		}
		step("start", 0, 0, "")
		if err := s.startWarm(ctx, hot); err != nil {
			return err
		}
		return k.catchUp(ctx, conn, s, step)
	})
}

// makeSlot creates a successor's slot. An existing slot belongs to another agent, because this agent's slot was dropped
// earlier.
func (k *Keeper) makeSlot(ctx context.Context, conn *pgx.Conn, s *successor) error {
	if err := k.registry.update(s, func(r *record) { r.Slot = true }); err != nil {
		return err
	}
	_, err := conn.Exec(ctx, "SELECT pg_create_physical_replication_slot($1, true)", s.record.Config.Burden.Slot)
	if pg := (*pgconn.PgError)(nil); errors.As(err, &pg) && pg.Code == sqlerr.DuplicateObject {
		return errors.Join(fmt.Errorf("create slot: %w", err), k.registry.update(s, func(r *record) { r.Slot = false }))
	}
	if err != nil {
		return fmt.Errorf("create slot: %w", err)
	}
	return nil
}

// copy runs pg_basebackup. WAL is streamed during the backup, so that the primary need not retain it.
func (k *Keeper) copy(ctx context.Context, s *successor) error {
	c := s.record.Config
	if err := s.control.WriteFile(s.passwordFile(), k.source.password()); err != nil {
		return err
	}
	args := []string{"--pgdata=" + s.control.Dir(), "--dbname=" + k.source.primaryConnInfo(s), "--no-password", "--format=plain",
		"--wal-method=stream", "--slot=" + c.Burden.Slot, "--no-manifest", "--checkpoint=spread"}
	if rate := c.Burden.Rate >> 10; rate > 0 && rate <= 1<<20 { // pg_basebackup accepts no higher limit
		args = append(args, fmt.Sprintf("--max-rate=%d", max(rate, 32)))
	}

	if err := s.control.Run(ctx, s.dir, "pg_basebackup", args...); err != nil {
		return err
	}
	if err := os.RemoveAll(s.control.Dir() + "/log"); err != nil { // the primary's server logs
		return err
	}
	if err := s.control.AllowTablespaces(false); err != nil {
		return err
	}

	// configure already includes the ALTER SYSTEM settings, and this file would override its values.
	if err := s.control.WriteFile("postgresql.auto.conf", nil); err != nil {
		return err
	}
	return s.control.WriteFile(postgres.StandbySignal, nil)
}

// withLimits runs work and reports its progress. It cancels the work if the primary would retain too much WAL or the disk
// is nearly full.
func (k *Keeper) withLimits(ctx context.Context, c Config, step func(string, int64, int64, string),
	work func(context.Context) error) error {
	conn, err := k.source.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	check := func() error {
		var phase string
		var done, total, kept int64
		if err := conn.QueryRow(ctx, progressSQL, c.Burden.Slot).Scan(&phase, &done, &total, &kept); err != nil {
			return fmt.Errorf("watch the slot: %w", err)
		}
		if phase != "" {
			step(phase, done, total, "bytes")
		}

		if free, _, err := machine.Disk(k.opts.Dir); err == nil && free < k.reserve {
			return sqlerr.New(sqlerr.DiskFull, "only %s are free in %s", units.Size(free), k.opts.Dir).
				WithHint("Set successor.dir to a directory on a larger disk.")
		}
		if kept > c.Burden.WALKeep {
			return sqlerr.New(sqlerr.ConfigurationLimit, "the primary would retain more than %s of WAL for the successor",
				units.Size(c.Burden.WALKeep)).
				WithHint("Raise successor.wal-keep or successor.rate, or build it at a quieter time.")
		}
		return nil
	}
	return pace.Watch(ctx, k.buildPollInterval, check, work)
}

// catchUp waits until the standby has replayed the primary's WAL up to the position at the time of the call.
func (k *Keeper) catchUp(ctx context.Context, conn *pgx.Conn, s *successor, step func(string, int64, int64, string)) error {
	goal, err := readReplicationState(ctx, conn, s.record.Config.Burden.Slot)
	if err != nil {
		return err
	}

	var first history.LSN
	for range pace.Every(ctx, k.buildPollInterval) {
		if !s.control.Running() {
			return fmt.Errorf("the successor's server ended: %s", s.control.LogTail(10))
		}
		if own, err := k.open(ctx, s); err == nil { // connections fail until the standby is consistent
			at, err := replayed(ctx, own)
			_ = own.Close(context.WithoutCancel(ctx))
			if err != nil {
				return err
			}
			if at >= goal.end {
				return k.registry.update(s, func(r *record) { r.State, r.Built, r.Whole = Streaming, true, true })
			}
			first = cmp.Or(first, at)
			step("catch up", int64(at-first), int64(goal.end-first), "bytes")
		}
	}
	return context.Cause(ctx)
}
