package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/config"
	"foreshadow/agent/governance/notice"
	"foreshadow/agent/governance/snapshots"
	"foreshadow/agent/mirror"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/ingest"
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

// databases are those that the agent follows, in the order in which it got to know them, and the work on them. None is
// ever taken out: what was dropped on the primary can be read on.
type databases struct {
	settings *config.Settings
	log      *slog.Logger
	mirror   *mirror.Mirror
	appeared func(ctx context.Context, name string) (*database, error) // opens one that the primary was found to have, for clients too
	slots    leftSlots
	copying  chan struct{}     // a place for each session that copies tables
	present  chan mirror.Found // what the primary has, whenever that changes
	finding  atomic.Bool       // the last answer is being acted on

	statisticsRead sync.Map // of their planners, as JSON by name

	snapshots *snapshots.Keeper // states of them that are held
	// handover says what a planned switch to another primary has proven about a slot.
	handover func(ctx context.Context, slot string) (capture.Handover, bool)
	notify   func(notice.Notice)

	mu  sync.RWMutex
	all []*database
}

func newDatabases(s *config.Settings, log *slog.Logger) *databases {
	return &databases{settings: s, log: log, slots: leftSlots{s, log, unlisted(s)}, present: make(chan mirror.Found, 1),
		notify: func(notice.Notice) {}, copying: make(chan struct{}, cmp.Or(s.Source.Copies, ingest.DefaultCopies()))}
}

func (ds *databases) list() []*database {
	ds.mu.RLock()
	defer ds.mu.RUnlock()
	return slices.Clone(ds.all)
}

// named fails for a database that is not followed.
func (ds *databases) named(name string) (*database, error) {
	for _, d := range ds.list() {
		if d.name == name {
			return d, nil
		}
	}
	return nil, sqlerr.New(sqlerr.UndefinedObject, "source %q does not exist", name)
}

func (ds *databases) names() (names []string) {
	for _, d := range ds.list() {
		names = append(names, d.name)
	}
	return names
}

// openKnown opens the databases of the settings, or all that the agent had to do with before. Further ones are added
// when the mirror finds them.
func (ds *databases) openKnown(ctx context.Context) error {
	s := ds.settings
	if err := rememberFirst(s); err != nil {
		return err
	}
	names := s.Source.Names()
	if s.Source.All() {
		names = keptNames(s)
	}
	for _, name := range names {
		_, err := ds.add(ctx, name)
		if err != nil && (len(s.Source.Databases) == 0 || ctx.Err() != nil) {
			return err
		}
		if err != nil { // the others go on; it is tried again once the primary is seen to have it
			ds.log.Error("a database cannot be opened", "database", name, "error", err)
		}
	}
	return nil
}

// add opens a database. The memory of the shadow is divided anew.
func (ds *databases) add(ctx context.Context, name string) (*database, error) {
	d, err := ds.open(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("database %q: %w", name, err)
	}
	ds.mu.Lock()
	ds.all = append(ds.all, d)
	ds.mu.Unlock()
	ds.divideMemory(ds.list())
	return d, nil
}

// close closes what add has opened.
func (ds *databases) close() (err error) {
	for _, d := range ds.list() {
		err = errors.Join(err, d.shadow.Close())
	}
	return err
}

// wait waits until an instance can be made from a database.
func (ds *databases) wait(ctx context.Context, name string) error {
	d, err := ds.named(name)
	if err != nil {
		return err
	}
	for _, part := range []<-chan struct{}{ds.mirror.Ready(), d.ingest.Ready()} {
		select {
		case <-part:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// reached waits until everything is here that the primary had committed in a database by a time.
func (ds *databases) reached(ctx context.Context, name string, at time.Time) error {
	d, err := ds.named(name)
	for err == nil && !d.left.Load() && !d.ingest.Status().Reached.After(at) {
		if !pace.Sleep(ctx, time.Second) {
			err = ctx.Err()
		}
	}
	return err
}

// copied waits until no table of a database is being copied.
func (ds *databases) copied(ctx context.Context, name string) error {
	d, err := ds.named(name)
	for err == nil && !d.left.Load() && d.ingest.Copied(ctx) != nil {
		if !pace.Sleep(ctx, 10*time.Second) {
			err = ctx.Err()
		}
	}
	return err
}

// settled says that nothing is worth waiting for: every database is copied, left, or fails for a reason of its own.
// While all of them fail, that is the primary's.
func (ds *databases) settled() bool {
	all, failing := ds.list(), 0
	if ds.finding.Load() || len(ds.present) > 0 {
		return false
	}
	for _, d := range all {
		select {
		case <-d.ingest.Ready():
			continue
		default:
		}
		switch {
		case d.left.Load():
		case d.ingest.Status().Failing():
			failing++
		default:
			return false
		}
	}
	return failing < len(all)
}

// systemID names the primary in requests; it is empty until the primary was seen once.
func (ds *databases) systemID() string {
	for _, d := range ds.list() {
		if state, err := d.shadow.State(context.Background()); err == nil && state.Identity.SystemID != "" {
			return state.Identity.SystemID
		}
	}
	return ""
}

// found takes what the mirror has seen on the primary; it does not wait.
func (ds *databases) found(f mirror.Found) {
	ds.finding.Store(true)
	for {
		select {
		case ds.present <- f:
			return
		case <-ds.present: // an older answer
		}
	}
}

// lookAgain is how long a database is left alone that could not be opened, and how often the slots of those are looked
// at that are not captured.
const lookAgain = 10 * time.Second

// run works on every database that the primary has open, also on those that are found later.
func (ds *databases) run(ctx context.Context) error {
	parts, within := errgroup.WithContext(ctx)
	for _, d := range ds.list() {
		d.start(within, parts)
	}
	parts.Go(func() error {
		tick := time.NewTicker(lookAgain)
		defer tick.Stop()
		var f *mirror.Found // nil before the first answer, and with one database
		for {
			select {
			case now := <-ds.present:
				f = &now
			case <-tick.C:
			case <-within.Done():
				return nil
			}
			if f != nil {
				ds.update(within, parts, f)
				ds.finding.Store(false)
			}
			ds.slots.freeUnlisted(within, f)
			ds.divideMemory(ds.list())
		}
	})
	return parts.Wait()
}

// update begins to work on databases that have appeared or were opened again, and leaves those that are closed or gone.
func (ds *databases) update(ctx context.Context, parts *errgroup.Group, f *mirror.Found) {
	for _, name := range f.Open {
		if _, err := ds.named(name); err == nil {
			continue
		}
		if d, err := ds.appeared(ctx, name); err != nil {
			ds.log.Error("a database cannot be followed and is tried again", "database", name, "error", err)
		} else {
			ds.log.Info("a database is followed", "database", name)
			d.start(ctx, parts)
		}
	}
	for _, d := range ds.list() {
		switch follows := f.Follows(d.name); {
		case follows && d.end == nil:
			ds.log.Info("a database is open again and is followed", "database", d.name)
			d.start(ctx, parts)
		case !follows && d.end != nil:
			d.end()
			d.end = nil
			d.left.Store(true)
			ds.log.Warn("a database is not followed any more; its history can be read", "database", d.name,
				"reason", whyLeft(f, d.name))
		}
		if d.left.Load() && ctx.Err() == nil {
			ds.slots.lookAfter(ctx, d, f)
		}
	}
}
