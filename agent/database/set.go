package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/config"
	"foreshadow/agent/database/cache"
	"foreshadow/agent/database/group"
	"foreshadow/agent/mirror"
	"foreshadow/agent/postgres/exclusion"
	"foreshadow/agent/predict/findings"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/ingest"
	"foreshadow/agent/shadow/verify"
	"foreshadow/cluster/pace"
	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
)

// Options configures a Set. The package derives the options of each database's components from Settings.
type Options struct {
	Settings *config.Settings
	Mirror   *mirror.Mirror
	Group    *group.Member // may be nil
	// Register calls Add for a newly discovered database, and makes the database available to clients.
	Register func(ctx context.Context, name string) (*Database, error)
	// Handover returns what a planned switchover has verified about a slot.
	Handover func(ctx context.Context, slot string) (capture.Handover, bool)
	// Call calls another agent of the cluster. It is required with a Group.
	Call func(ctx context.Context, agent, method string, in, out any) error
	// Gap is called for each gap in capture.
	Gap func(shadow.Gap)
	// Alert may be nil.
	Alert func(Alert)
	// Found is called with a database's findings after each forecast run. It may be nil.
	Found func(database string, list findings.List)
	// StalePins is the name prefix of the pins that are removed when a database is opened. It must not be empty.
	StalePins string
	Log       *slog.Logger
}

// Set holds the followed databases in order of discovery. None is ever removed, so a database that was dropped on
// the primary stays readable.
type Set struct {
	Caches cache.Group // all caches of the agent that hold values of rows

	o       Options
	slots   orphanSlots
	copying chan struct{}     // semaphore for table copy sessions
	present chan mirror.Found // the primary's databases, sent on change
	finding atomic.Bool       // the latest list is being processed

	admission   *admission
	budgetError atomic.Pointer[error]

	verifyBudget verify.Budget

	mu  sync.RWMutex
	all []*Database
}

func New(o Options) *Set {
	if o.Alert == nil {
		o.Alert = func(Alert) {}
	}
	ds := &Set{o: o, slots: orphanSlots{o.Settings, o.Log, unlisted(o.Settings)}, present: make(chan mirror.Found, 1),
		copying: make(chan struct{}, cmp.Or(o.Settings.Source.Copies, ingest.DefaultCopies()))}
	ds.verifyBudget.Daily = o.Settings.Verify.Budget
	ds.admission = &admission{o: &ds.o, databases: ds.List, replies: map[string]time.Time{}}
	return ds
}

func (ds *Set) List() []*Database {
	ds.mu.RLock()
	defer ds.mu.RUnlock()
	return slices.Clone(ds.all)
}

func (ds *Set) Lookup(name string) (*Database, error) {
	for _, d := range ds.List() {
		if d.Name == name {
			return d, nil
		}
	}
	return nil, sqlerr.New(sqlerr.UndefinedObject, "source %q does not exist", name)
}

func (ds *Set) Names() (names []string) {
	for _, d := range ds.List() {
		names = append(names, d.Name)
	}
	return names
}

// OpenKnown opens the configured databases or, when all are followed, those with a stored history. Others are added
// when the mirror finds them.
func (ds *Set) OpenKnown(ctx context.Context) error {
	s := ds.o.Settings
	if err := ds.admission.open(); err != nil {
		return err
	}
	if err := rememberFirst(s); err != nil {
		return err
	}
	recordThinningStart(s, ds.o.Log)

	for _, name := range KnownNames(s) {
		_, err := ds.Add(ctx, name)
		if err != nil && (len(s.Source.Databases) == 0 || ctx.Err() != nil) {
			return err
		}
		if err != nil { // Continue with the others. This one is retried once the mirror finds it on the primary.
			ds.o.Log.Error("a database cannot be opened", "database", name, "error", err)
		}
	}
	return nil
}

// Add opens a database and redistributes memory among the shadows.
func (ds *Set) Add(ctx context.Context, name string) (*Database, error) {
	d, err := ds.open(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("database %q: %w", name, err)
	}
	ds.mu.Lock()
	ds.all = append(ds.all, d)
	ds.mu.Unlock()
	ds.divideMemory(ds.List())
	return d, nil
}

func (ds *Set) Close() (err error) {
	for _, d := range ds.List() {
		err = errors.Join(err, d.Shadow.Close())
	}
	return err
}

// Elsewhere returns an error that names the agent that captures a database, unless it is this one.
func (ds *Set) Elsewhere(name string) error { return ds.o.Group.Elsewhere(name) }

// WaitReady blocks until an instance can be built from the database.
func (ds *Set) WaitReady(ctx context.Context, name string) error {
	d, err := ds.Lookup(name)
	if err != nil {
		return err
	}
	if err := ds.Elsewhere(name); err != nil {
		return err
	}
	for _, part := range []<-chan struct{}{ds.o.Mirror.Ready(), d.Ingest.Ready()} {
		select {
		case <-part:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// WaitReached waits until the shadow has all transactions that committed in the database by the given time.
func (ds *Set) WaitReached(ctx context.Context, name string, at time.Time) error {
	d, err := ds.Lookup(name)
	for err == nil && !d.inactive.Load() && !d.Ingest.Status().Reached.After(at) {
		if !pace.Sleep(ctx, time.Second) {
			err = ctx.Err()
		}
	}
	return err
}

// WaitCopied waits until no table of a database is being copied.
func (ds *Set) WaitCopied(ctx context.Context, name string) error {
	d, err := ds.Lookup(name)
	for err == nil && !d.inactive.Load() && d.Ingest.Copied(ctx) != nil {
		if !pace.Sleep(ctx, 10*time.Second) {
			err = ctx.Err()
		}
	}
	return err
}

// Settled reports whether startup can stop waiting: every database is copied, not captured or failing. If all are
// failing, the fault is assumed to be the primary's, and startup keeps waiting.
func (ds *Set) Settled() bool {
	all, failing := ds.List(), 0
	if ds.finding.Load() || len(ds.present) > 0 {
		return false
	}
	for _, d := range all {
		select {
		case <-d.Ingest.Ready():
			continue
		default:
		}
		switch {
		case d.inactive.Load(), d.Ingest.Status().Refused:
		case d.Ingest.Status().Failing():
			failing++
		default:
			return false
		}
	}
	return failing < len(all)
}

// SystemID returns the primary's system identifier, or "" before the first connection.
func (ds *Set) SystemID() string {
	for _, d := range ds.List() {
		if state, err := d.Shadow.State(context.Background()); err == nil && state.Identity.SystemID != "" {
			return state.Identity.SystemID
		}
	}
	return ""
}

// Found queues the mirror's latest list of databases without blocking.
func (ds *Set) Found(f mirror.Found) {
	ds.finding.Store(true)
	for {
		select {
		case ds.present <- f:
			return
		case <-ds.present: // discard an older list
		}
	}
}

// recheckInterval is the interval for retrying databases that failed to open and for checking orphaned slots.
const recheckInterval = 10 * time.Second

// Run runs the workers of every accessible database, including those found later.
func (ds *Set) Run(ctx context.Context) error {
	parts, within := errgroup.WithContext(ctx)
	for _, d := range ds.List() {
		d.start(within, parts)
	}

	pace.RunAll(within, parts, map[string]func(context.Context) error{"budget": ds.enforceBudget, "files": ds.checkFiles,
		"pauses": ds.reportPauses})
	parts.Go(func() error {
		tick := time.NewTicker(recheckInterval)
		defer tick.Stop()

		var f *mirror.Found // nil before the first list, and with a single database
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
			if !ds.o.Group.Observer() && !ds.ReadOnly() {
				ds.slots.freeUnlisted(within, f)
			}
			ds.divideMemory(ds.List())
		}
	})
	return parts.Wait()
}

// update starts the workers of new or reopened databases, and stops those of closed or dropped ones.
// A new database with the name of a dropped one continues its history.
func (ds *Set) update(ctx context.Context, parts *errgroup.Group, f *mirror.Found) {
	for _, name := range f.Open {
		if _, err := ds.Lookup(name); err == nil {
			continue
		}
		if d, err := ds.register(ctx, name, f); err != nil {
			ds.o.Log.Error("could not follow a database; retrying", "database", name, "error", err)
		} else {
			ds.o.Log.Info("a database is followed", "database", name)
			d.start(ctx, parts)
		}
	}

	for _, d := range ds.List() {
		switch follows := f.Follows(d.Name); {
		case d.observed:
			continue
		case follows && d.stop == nil:
			ds.o.Log.Info("a database is open again and is followed", "database", d.Name)
			d.start(ctx, parts)
		case !follows && d.stop != nil:
			d.stop()
			d.stop = nil
			d.inactive.Store(true)
			ds.o.Log.Warn("a database is no longer followed; its history remains readable", "database", d.Name,
				"reason", inactiveReason(f, d.Name))
		}
		if d.inactive.Load() && ctx.Err() == nil {
			ds.slots.check(ctx, d, f, ds.ReadOnly())
		}
	}
}

// register adds a new database, unless it may be the one that an exclusion means by a misspelled or former name.
func (ds *Set) register(ctx context.Context, name string, f *mirror.Found) (*Database, error) {
	if source := ds.o.Settings.Source; source.All() { // otherwise, the settings list every database
		if err := exclusion.CheckDatabases(source.Exclude, f.Has); err != nil {
			return nil, err
		}
	}
	return ds.o.Register(ctx, name)
}

// Captured lists the databases whose slots are being read. It omits closed and dropped databases.
func (ds *Set) Captured() (names []string) {
	for _, d := range ds.List() {
		if !d.Inactive() {
			names = append(names, d.Name)
		}
	}
	return names
}

// Predicted returns the predicted state of each followed database at a time.
func (ds *Set) Predicted(ctx context.Context, at time.Time) (all []forecast.PredictedState, err error) {
	if soon := time.Now().Add(time.Minute); at.Before(soon) { // the time must be in the future
		at = soon
	}
	for _, d := range ds.List() {
		one, err := d.Predictor.PredictedState(ctx, at)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

const (
	// idleMemory is the memory limit of a database that is neither followed nor read.
	idleMemory = 32 << 20
	// idleTimeout is how long an inactive database keeps its full share after a client read.
	idleTimeout = 5 * time.Minute
)

// FitMemory logs the memory budget, and limits the Go heap unless GOMEMLIMIT does.
func FitMemory(s *config.Settings, log *slog.Logger) {
	b := s.Budget()
	if b.Total == 0 {
		log.Warn("the agent's memory is not limited, because shadow.memory is not a size", "shadow_memory", s.Shadow.Memory)
		return
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(b.Heap)
	}
	log.Info("memory is limited", "bytes", b.Total, "shadow_memory", s.ShadowMemory(), "heap_bytes", b.Heap,
		"process_bytes", b.Process, "max_clients", b.Clients())
	if b.Shadow > b.Total*2/3 {
		log.Warn("shadow.memory leaves too little for the rest of the agent", "shadow_memory", s.Shadow.Memory)
	}
}

func (d *Database) idle() bool {
	return d.inactive.Load() && time.Since(time.Unix(0, d.lastRead.Load())) > idleTimeout
}

// divideMemory sets the memory limit of the given databases. All databases that are not idle get an equal share of
// shadow.memory.
func (ds *Set) divideMemory(some []*Database) {
	all := ds.List()
	if len(all) < 2 {
		return
	}
	used := slices.DeleteFunc(all, (*Database).idle)
	share := ds.o.Settings.Budget().Shadow / max(1, int64(len(used)))
	for _, d := range some {
		size := share
		if d.idle() {
			size = min(share, idleMemory)
		}
		if err := d.setMemory(size); err != nil { // the memory is in use; retried later
			ds.o.Log.Debug("could not change the memory limit of a database", "database", d.Name, "error", err)
		}
	}
}

func (d *Database) setMemory(size int64) error {
	if d.share.Load() == size {
		return nil
	}
	err := d.Shadow.SetMemory(fmt.Sprintf("%dKiB", size>>10))
	if err == nil {
		d.share.Store(size)
	}
	return err
}

// Wake restores an idle database's memory share when a client reads it.
func (ds *Set) Wake(d *Database) {
	if !d.inactive.Load() {
		return
	}
	was := d.idle()
	d.lastRead.Store(time.Now().UnixNano())
	if was {
		ds.divideMemory([]*Database{d})
	}
}
