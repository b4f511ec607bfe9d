package successor

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

//go:embed watch.sql
var watchSQL string

//go:embed progress.sql
var progressSQL string

// Exists says whether a successor of this name stands, is being built, or has taken over.
func (k *Keeper) Exists(name string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	s, ok := k.successors[name]
	return ok && !s.record.Dropped
}

// Request gives the request that a successor was built for; 0 when there is none of this name.
func (k *Keeper) Request(name string) int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	if s, ok := k.successors[name]; ok && !s.record.Dropped {
		return s.record.RequestID
	}
	return 0
}

// Hash is that of the request for which a successor was built; "" if there is none.
func (k *Keeper) Hash(name string) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	if s, ok := k.successors[name]; ok && !s.record.Dropped {
		return s.record.Hash
	}
	return ""
}

// List returns the checked list of each successor, by name.
func (k *Keeper) List() []Status {
	k.mu.Lock()
	defer k.mu.Unlock()
	var out []Status
	for name, s := range k.successors {
		if s.record.Dropped {
			continue
		}
		items := s.items
		switch {
		case s.record.State == Primary:
			items = []Status{{Item: "primary", OK: true, Found: "it has taken over"}}
		case len(items) == 0:
			items = []Status{{Item: "checks", Found: "not checked yet", Needed: "that both servers answer"}}
		}
		for _, i := range items {
			i.Name, i.State = name, s.record.State
			out = append(out, i)
		}
	}
	slices.SortStableFunc(out, func(a, b Status) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// Run keeps successors ready until the context ends. It then returns nil; their servers run on.
func (k *Keeper) Run(ctx context.Context) error {
	var builds sync.WaitGroup
	defer builds.Wait()
	builds.Go(func() { k.guard(ctx) })
	tick := time.NewTicker(k.opts.CheckEvery)
	defer tick.Stop()
	var conn *pgx.Conn // to the primary, kept between checks
	defer func() {
		if conn != nil {
			_ = conn.Close(context.WithoutCancel(ctx))
		}
	}()
	for {
		for _, s := range k.all() {
			if conn == nil || conn.IsClosed() {
				conn, _ = session(ctx, k.opts.DSN) // nil where the primary is away
			}
			k.tend(ctx, conn, s, &builds)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-k.closed:
			return nil
		case <-tick.C:
		}
	}
}

func (k *Keeper) all() (out []*successor) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, s := range k.successors {
		out = append(out, s)
	}
	return out
}

func (k *Keeper) recordOf(s *successor) record {
	k.mu.Lock()
	defer k.mu.Unlock()
	return s.record
}

// patience bounds a check: a server that hangs must not keep the keeper from bounding its slot.
const patience = 30 * time.Second

// tend does what a successor needs now.
func (k *Keeper) tend(ctx context.Context, conn *pgx.Conn, s *successor, builds *sync.WaitGroup) {
	r := k.recordOf(s)
	if r.State == Building && !s.leads(r) { // a person can have promoted it before its data were removed
		k.resume(ctx, s, builds)
		return
	}
	if !s.work.TryLock() { // it is being dropped, or a switchover begins
		return
	}
	defer s.work.Unlock()
	if now, err := k.lookup(r.Config.Name); err != nil || now != s {
		return
	}
	log := k.opts.Log.With("successor", r.Config.Name)
	within, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var err error
	switch r = k.recordOf(s); {
	case r.Dropped:
		err = k.remove(within, s)
	case r.State == Switching: // the switchover looks after it
	case s.leads(r):
		err = k.keepPrimary(within, conn, s)
	default:
		err = k.check(within, conn, s)
	}
	r = k.recordOf(s)
	if now := boot(); s.control.Running() && (r.Boot != now || r.Replaced) { // whoever stops it from now on means it
		err = errors.Join(err, k.update(s, func(r *record) { r.Boot, r.Replaced = now, false }))
	}
	if err != nil && ctx.Err() == nil && err.Error() != s.complaint {
		log.Warn("a successor could not be looked after and is tried again", "error", err)
	}
	if s.complaint = ""; err != nil {
		s.complaint = err.Error()
	}
}

// leads says that a successor is the primary now: by a switchover, also one that was killed, or by a person's hand.
func (s *successor) leads(r record) bool {
	return r.State == Primary || r.State != Switching && r.Follower == nil && r.Whole && s.primary()
}

// keepPrimary notes that a successor is the primary now, and starts it where it has ended with its host or was killed,
// unless the agent has found another primary since. conn is as for check.
func (k *Keeper) keepPrimary(ctx context.Context, conn *pgx.Conn, s *successor) error {
	if k.recordOf(s).State != Primary {
		if err := s.control.AllowTablespaces(true); err != nil {
			return err
		}
		if err := k.update(s, func(r *record) { r.State = Primary }); err != nil {
			return err
		}
	}
	// The user's own has a supervisor; and one that follows another server is no primary, whatever a switch that was cut off
	// has left in its record.
	if !k.owns(s) || !s.promoted() || s.control.Running() {
		return nil
	}
	if conn != nil && !s.record.Replaced {
		standby := true // as one that is asked while the primary is down
		if err := conn.QueryRow(ctx, "SELECT pg_is_in_recovery()").Scan(&standby); err == nil && !standby {
			return k.update(s, func(r *record) { r.Replaced = true })
		}
	}
	if s.record.Replaced || !s.ended() {
		return nil
	}
	if err := k.start(ctx, s); err != nil {
		return err
	}
	k.opts.Log.Warn("the primary was started, as it had ended with its host or was killed", "successor", s.record.Config.Name)
	return nil
}

// Revive does that and nothing else, so that the agent can call it before all that may take long or fail. It needs only
// Dir, BinDir, OSUser and Log.
func Revive(ctx context.Context, o Options) (err error) {
	k := &Keeper{opts: o, successors: map[string]*successor{}}
	if k.opts.Dir, err = resolve(o.Dir); errors.Is(err, fs.ErrNotExist) {
		return nil // there was none yet
	}
	if err == nil {
		err = k.load()
	}
	for _, s := range k.all() {
		if s.leads(s.record) {
			k.tend(ctx, nil, s, nil)
		}
	}
	return err
}

// resume builds a successor anew that has stood before. What an earlier process did not complete is cleared away; the
// executor of its request calls Create again.
func (k *Keeper) resume(ctx context.Context, s *successor, builds *sync.WaitGroup) {
	r := k.recordOf(s)
	if !r.Built {
		k.sweep(ctx, s)
		return
	}
	if k.opts.Now().Before(s.retryAt) {
		return
	}
	building, cancel := context.WithCancelCause(ctx)
	if _, mine, err := k.claim(r.Config, r.Hash, r.RequestID, cancel); err != nil || !mine {
		cancel(nil)
		return
	}
	builds.Go(func() {
		defer cancel(nil)
		if err := k.construct(building, s); err != nil {
			k.opts.Log.Warn("a successor could not be built anew and is tried again", "successor", r.Config.Name, "error", err)
		}
	})
}

// sweep removes what a build left that nobody goes on with.
func (k *Keeper) sweep(ctx context.Context, s *successor) {
	if !k.building.TryLock() {
		return
	}
	defer k.building.Unlock()
	k.mu.Lock()
	name := s.record.Config.Name
	left := s.cancel == nil && k.successors[name] == s
	if left { // Create begins with another one, once this is done
		delete(k.successors, name)
	}
	k.mu.Unlock()
	if !left {
		return
	}
	if err := k.remove(ctx, s); err != nil {
		k.opts.Log.Warn("an incomplete successor could not be removed yet", "successor", name, "error", err)
		k.mu.Lock()
		defer k.mu.Unlock()
		if k.successors[name] == nil {
			k.successors[name] = s
		}
	}
}

// guard drops the slot of a successor for which the primary would keep too much log. It does nothing else, so that no
// server that hangs holds it up; the next check finds that the slot is gone.
func (k *Keeper) guard(ctx context.Context) {
	var conn *pgx.Conn
	for sleep(ctx, k.opts.CheckEvery) == nil && !k.stopping() {
		for _, s := range k.all() {
			k.mu.Lock()
			building, primary, c := s.cancel != nil, s.record.State == Primary, s.record.Config
			k.mu.Unlock()
			if building || primary { // a build has its own bound
				continue
			}
			if conn == nil || conn.IsClosed() {
				conn, _ = session(ctx, k.opts.DSN)
			}
			v, err := k.view(ctx, conn, c.Burden.Slot)
			if err == nil && v.kept > c.Burden.WALKeep {
				k.opts.Log.Warn("the primary keeps too much log for a successor, which loses its slot", "successor", c.Name,
					"kept_bytes", v.kept, "wal_keep_bytes", c.Burden.WALKeep)
				err = k.dropSlot(ctx, c.Burden.Slot)
			}
			if err != nil && ctx.Err() == nil {
				k.opts.Log.Debug("the log that is kept for a successor could not be bounded now", "error", err)
			}
		}
	}
	if conn != nil {
		_ = conn.Close(context.WithoutCancel(ctx))
	}
}

// giveUp lets the primary remove the log that it keeps for a successor, which is then built anew. An old primary is only
// left behind.
func (k *Keeper) giveUp(ctx context.Context, s *successor, why string) error {
	c := s.record.Config
	if s.record.Follower != nil {
		return k.dropSlot(ctx, c.Burden.Slot)
	}
	if err := k.dropSlot(ctx, c.Burden.Slot); err != nil { // first, as the successor may hang
		return err
	}
	k.opts.Log.Warn("a successor is built anew", "successor", c.Name, "reason", why)
	k.opts.Tell(c.Name, fmt.Sprintf("Successor %s is built anew", c.Name), why)
	return k.update(s, func(r *record) { r.State, r.Slot = Building, false })
}

// Close ends builds, which leave nothing behind. Servers run on.
func (k *Keeper) Close() error {
	k.mu.Lock()
	if k.stopping() {
		k.mu.Unlock()
		return nil
	}
	close(k.closed)
	var ended []chan struct{}
	for _, s := range k.successors {
		if s.cancel != nil {
			s.cancel(errStopping)
			ended = append(ended, s.done)
		}
	}
	k.mu.Unlock()
	for _, done := range ended {
		<-done
	}
	return nil
}

func (k *Keeper) stopping() bool {
	select {
	case <-k.closed:
		return true
	default:
		return false
	}
}
