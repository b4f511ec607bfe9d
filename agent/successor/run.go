package successor

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/machine"
	"foreshadow/cluster/pace"
)

//go:embed watch.sql
var watchSQL string

//go:embed progress.sql
var progressSQL string

// Exists reports whether a successor with this name exists, is being built, or has been promoted.
func (k *Keeper) Exists(name string) bool {
	_, ok := k.registry.current(name)
	return ok
}

// List returns the checklist of each successor, sorted by name.
func (k *Keeper) List() []Status { return k.registry.list() }

// Run keeps successors ready until ctx ends, and then returns nil. Their servers keep running.
func (k *Keeper) Run(ctx context.Context) error {
	var builds sync.WaitGroup
	defer builds.Wait()
	builds.Go(func() { k.limitRetainedWAL(ctx) })
	tick := time.NewTicker(k.opts.CheckEvery)
	defer tick.Stop()

	var conn *pgx.Conn // to the primary, kept between checks
	defer func() {
		if conn != nil {
			_ = conn.Close(context.WithoutCancel(ctx))
		}
	}()

	for {
		for _, s := range k.registry.all() {
			if conn == nil || conn.IsClosed() {
				conn, _ = k.source.connect(ctx) // nil if the primary is unreachable
			}
			k.reconcile(ctx, conn, s, &builds)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-k.registry.open.Done():
			return nil
		case <-tick.C:
		}
	}
}

// checkTimeout limits a check, so that a hung server cannot keep the keeper from limiting its slot.
const checkTimeout = 30 * time.Second

func (k *Keeper) reconcile(ctx context.Context, conn *pgx.Conn, s *successor, builds *sync.WaitGroup) {
	r := k.registry.recordOf(s)
	if r.State == Building && !s.isPrimary(r) { // it may have been promoted manually before its data was removed
		k.resume(ctx, s, builds)
		return
	}
	if !s.work.TryLock() { // a drop or a switchover is starting
		return
	}
	defer s.work.Unlock()

	if now, err := k.registry.lookup(r.Config.Name); err != nil || now != s {
		return
	}
	log := k.opts.Log.With("successor", r.Config.Name)
	within, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	var err error
	switch r = k.registry.recordOf(s); {
	case r.Dropped:
		err = k.remove(within, s)
	case r.State == Switching: // the switchover controls it
	case s.isPrimary(r):
		err = k.keepPrimary(within, conn, s)
	default:
		err = k.check(within, conn, s)
	}

	r = k.registry.recordOf(s)
	if now := machine.BootID(); s.control.Running() && (r.Boot != now || r.Replaced) { // a later stop during this boot counts as intentional
		err = errors.Join(err, k.registry.update(s, func(r *record) { r.Boot, r.Replaced = now, false }))
	}
	if err != nil && ctx.Err() == nil && err.Error() != s.lastError {
		log.Warn("could not maintain a successor; will retry", "error", err)
	}
	s.lastError = ""
	if err != nil {
		s.lastError = err.Error()
	}
}

// isPrimary reports whether a successor is now the primary, through a switchover (even an interrupted one) or manual
// promotion.
func (s *successor) isPrimary(r record) bool {
	return r.State == Primary || r.State != Switching && r.Follower == nil && r.Whole && s.primary()
}

// keepPrimary records that a successor is now the primary. It restarts the server after a reboot or crash, unless the
// agent has found another primary since. conn may be nil, as in check.
func (k *Keeper) keepPrimary(ctx context.Context, conn *pgx.Conn, s *successor) error {
	if k.registry.recordOf(s).State != Primary {
		if err := s.control.AllowTablespaces(true); err != nil {
			return err
		}
		if err := k.registry.update(s, func(r *record) { r.State = Primary }); err != nil {
			return err
		}
	}

	// The user's original server has its own service manager. A server with standby.signal is not a primary, even if an
	// interrupted switchover left that state in its record.
	if !s.owned() || !s.promoted() || s.control.Running() {
		return nil
	}
	if conn != nil && !s.record.Replaced {
		standby := true // a standby may answer while the primary is down
		if err := conn.QueryRow(ctx, "SELECT pg_is_in_recovery()").Scan(&standby); err == nil && !standby {
			return k.registry.update(s, func(r *record) { r.Replaced = true })
		}
	}

	if s.record.Replaced || !s.crashed() {
		return nil
	}
	if err := s.start(ctx); err != nil {
		return err
	}
	k.opts.Log.Warn("restarted the primary after a reboot or crash", "successor", s.record.Config.Name)
	return nil
}

// Revive restarts a promoted successor after a reboot or crash. It does nothing else, so the agent can call it before
// any slow or fallible startup step. It needs only Dir, BinDir, OSUser and Log.
func Revive(ctx context.Context, o Options) (err error) {
	if o.Dir, err = resolve(o.Dir); errors.Is(err, fs.ErrNotExist) {
		return nil // no successor was ever created
	}
	k := &Keeper{opts: o, source: source{dsn: o.DSN, log: o.Log}, registry: newRegistry(o)}
	if err == nil {
		err = k.registry.load()
	}
	for _, s := range k.registry.all() {
		if s.isPrimary(s.record) {
			k.reconcile(ctx, nil, s, nil)
		}
	}
	return err
}

// resume rebuilds a successor that was built before. An incomplete first build of an earlier process is removed
// instead, and the executor calls Create again.
func (k *Keeper) resume(ctx context.Context, s *successor, builds *sync.WaitGroup) {
	r := k.registry.recordOf(s)
	if !r.Built {
		k.sweep(ctx, s)
		return
	}
	if k.opts.Now().Before(s.retryAt) {
		return
	}
	building, cancel := context.WithCancelCause(ctx)
	if _, mine, err := k.registry.claim(r.Config, r.Hash, r.RequestID, cancel); err != nil || !mine {
		cancel(nil)
		return
	}
	builds.Go(func() {
		defer cancel(nil)
		if err := k.construct(building, s); err != nil {
			k.opts.Log.Warn("could not rebuild a successor; will retry", "successor", r.Config.Name, "error", err)
		}
	})
}

func (k *Keeper) sweep(ctx context.Context, s *successor) {
	if !k.building.TryLock() {
		return
	}
	defer k.building.Unlock()
	if !k.registry.forgetIdle(s) { // a later Create starts with a new record
		return
	}
	if err := k.remove(ctx, s); err != nil {
		k.opts.Log.Warn("an incomplete successor could not be removed yet", "successor", s.record.Config.Name, "error", err)
		k.registry.restore(s)
	}
}

// limitRetainedWAL drops the slot of a successor that retains too much WAL. It does nothing else, so a hung server
// cannot block it. The next check notices that the slot is gone.
func (k *Keeper) limitRetainedWAL(ctx context.Context) {
	var conn *pgx.Conn
	for pace.Sleep(ctx, k.opts.CheckEvery) && k.registry.open.Err() == nil {
		for _, s := range k.registry.all() {
			var building, primary bool
			var c Config
			k.registry.locked(func() { building, primary, c = s.cancel != nil, s.record.State == Primary, s.record.Config })
			if building || primary { // builds enforce the limit themselves
				continue
			}
			if conn == nil || conn.IsClosed() {
				conn, _ = k.source.connect(ctx)
			}

			v, err := readReplicationState(ctx, conn, c.Burden.Slot)
			if err == nil && v.kept > c.Burden.WALKeep {
				k.opts.Log.Warn("dropping the slot of a successor because it retains too much WAL", "successor", c.Name,
					"kept_bytes", v.kept, "wal_keep_bytes", c.Burden.WALKeep)
				err = k.source.dropSlot(ctx, c.Burden.Slot)
			}
			if err != nil && ctx.Err() == nil {
				k.opts.Log.Debug("could not limit the WAL retained for a successor", "error", err)
			}
		}
	}
	if conn != nil {
		_ = conn.Close(context.WithoutCancel(ctx))
	}
}

//go:embed unattended.sql
var unattendedSQL string

// LimitUnattended limits the WAL retained for the named successors and for a former primary, whose own agents may be
// lost with their hosts.
func (k *Keeper) LimitUnattended(ctx context.Context, names []string) error {
	conn, err := k.source.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	dropped, err := catalog.Values[string](ctx, conn, unattendedSQL, FollowerSlot, slotName(""), names, k.opts.WALKeep)
	for _, slot := range dropped {
		k.opts.Notify(slot, "Slot "+slot+" was dropped", "It was inactive and retained more WAL than successor.wal-keep.")
	}
	return err
}

// giveUp drops a successor's slot and schedules a rebuild. A former primary is not rebuilt.
func (k *Keeper) giveUp(ctx context.Context, s *successor, why string) error {
	c := s.record.Config
	// The slot is dropped first, because the successor may hang.
	if err := k.source.dropSlot(ctx, c.Burden.Slot); err != nil || s.record.Follower != nil {
		return err
	}
	k.opts.Log.Warn("rebuilding a successor", "successor", c.Name, "reason", why)
	err := k.registry.update(s, func(r *record) { r.State, r.Slot = Building, false }) // first, so that the status matches
	k.opts.Notify(c.Name, fmt.Sprintf("Successor %s is being rebuilt", c.Name), why)
	return err
}

// Close cancels and cleans up running builds. Servers keep running.
func (k *Keeper) Close() error { return k.registry.close() }
