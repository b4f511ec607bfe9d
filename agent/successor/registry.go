package successor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/machine"
	"foreshadow/cluster/durable"
	"foreshadow/sql/sqlerr"
)

// registry holds the successors and keeps their records on disk.
type registry struct {
	opts Options
	open context.Context // ends with close
	stop context.CancelFunc

	mu         sync.Mutex
	successors map[string]*successor
}

func newRegistry(o Options) *registry {
	open, stop := context.WithCancel(context.Background())
	return &registry{opts: o, open: open, stop: stop, successors: map[string]*successor{}}
}

// current returns a successor's record, or false if the successor does not exist or is dropped.
func (g *registry) current(name string) (record, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s, ok := g.successors[name]; ok && !s.record.Dropped {
		return s.record, true
	}
	return record{}, false
}

// locked runs f with the lock held, for access to the guarded fields of a successor.
func (g *registry) locked(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
}

// load reads the records. Incomplete builds of an earlier process are left for Run or Create, because removing them
// needs the primary.
func (g *registry) load() error {
	probes, _ := filepath.Glob(filepath.Join(g.opts.Dir, probePrefix+"*"))
	for _, dir := range probes {
		_ = os.RemoveAll(dir)
	}
	paths, err := filepath.Glob(filepath.Join(g.opts.Dir, "*", recordFile))
	if err != nil {
		return err
	}

	for _, path := range paths {
		var r record
		err := durable.ReadJSON(path, &r)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if name := filepath.Base(filepath.Dir(path)); err == nil && r.Config.Name != name {
			err = fmt.Errorf("it belongs to successor %q", r.Config.Name)
		}
		if err != nil {
			return fmt.Errorf("read record %q: %w", path, err)
		}
		s, err := g.newSuccessor(r)
		if err != nil {
			return err
		}
		s.notifiedState = r.State
		g.successors[r.Config.Name] = s
	}
	return nil
}

func (g *registry) newSuccessor(r record) (*successor, error) {
	own := filepath.Join(g.opts.Dir, r.Config.Name)
	binDir, dir, osUser := g.opts.BinDir, dataDir(own), g.opts.OSUser
	if f := r.Follower; f != nil {
		binDir, dir, osUser = f.BinDir, f.Dir, f.OSUser
	}
	control, err := postgres.NewControl(binDir, dir, osUser)
	return &successor{record: r, dir: own, control: control}, err
}

// add stores a new record, and replaces any successor of the same name.
func (g *registry) add(r record) error {
	s, err := g.newSuccessor(r)
	if err == nil {
		err = os.MkdirAll(s.dir, 0o700)
	}
	if err == nil {
		err = s.save(r)
	}
	if err != nil {
		return err
	}
	g.locked(func() { g.successors[r.Config.Name] = s })
	return nil
}

func (g *registry) update(s *successor, change func(r *record)) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	changed := s.record
	change(&changed)
	if err := s.save(changed); err != nil {
		return err
	}
	s.record = changed
	return nil
}

func (g *registry) lookup(name string) (*successor, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s, ok := g.successors[name]
	if !ok {
		return nil, sqlerr.New(sqlerr.UndefinedObject, "successor %q does not exist", name).
			WithHint("See foreshadow.successors.")
	}
	return s, nil
}

func (g *registry) all() []*successor {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Collect(maps.Values(g.successors))
}

func (g *registry) recordOf(s *successor) record {
	g.mu.Lock()
	defer g.mu.Unlock()
	return s.record
}

func (g *registry) list() []Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	var out []Status
	for name, s := range g.successors {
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
			i.Name, i.State, i.Request, i.Hash = name, s.record.State, s.record.RequestID, s.record.Hash
			out = append(out, i)
		}
	}
	slices.SortStableFunc(out, func(a, b Status) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// claim reserves the name. mine is false if a successor with this hash is already building or built.
func (g *registry) claim(c Config, hash string, request int64, cancel context.CancelCauseFunc) (
	s *successor, mine bool, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open.Err() != nil {
		return nil, false, errStopping
	}
	s, there := g.successors[c.Name]
	switch {
	case there && s.record.Hash != hash:
		return nil, false, exists(c.Name)
	case there && (s.cancel != nil || s.record.State != Building):
		return s, false, nil
	case !there:
		s, err = g.newSuccessor(record{State: Building, Config: c, Hash: hash, RequestID: request,
			CreatedAt: g.opts.Now().UTC().Truncate(time.Second)})
		if err != nil {
			return nil, false, err
		}
		g.successors[c.Name] = s
	}
	s.cancel, s.done = cancel, make(chan struct{})
	return s, true, nil
}

// await waits for the running build and returns its result. It returns nil for a successor built by an earlier process.
func (g *registry) await(ctx context.Context, s *successor) error {
	var done chan struct{}
	g.locked(func() { done = s.done })
	if done == nil {
		return nil
	}
	select {
	case <-done:
		g.mu.Lock()
		defer g.mu.Unlock()
		return s.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (g *registry) show(s *successor, phase string, done, total int64) {
	found := phase
	if total > 0 {
		found += fmt.Sprintf(", %d %%", 100*done/total)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	s.items = []Status{{Item: "build", Found: found, Needed: "a complete copy", CheckedAt: g.opts.Now().UTC()}}
}

func (g *registry) cancel(name string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	s, ok := g.successors[name]
	if !ok || s.cancel == nil {
		return sqlerr.New(sqlerr.ObjectNotInState, "successor %q is not being built", name)
	}
	s.cancel(sqlerr.New(sqlerr.QueryCanceled, "canceling build due to user request"))
	return nil
}

func (g *registry) close() error {
	g.mu.Lock()
	g.stop()
	var ended []chan struct{}
	for _, s := range g.successors {
		if s.cancel != nil {
			s.cancel(errStopping)
			ended = append(ended, s.done)
		}
	}
	g.mu.Unlock()
	for _, done := range ended {
		<-done
	}
	return nil
}

// checkVacant returns an error if the primary has a successor already or the listen address is in use.
func (g *registry) checkVacant() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for other, s := range g.successors {
		if s.record.State != Primary {
			return sqlerr.New(sqlerr.ObjectNotInState, "the primary has a successor already, %q", other).
				WithHint("Drop it first: DROP PREDICTIVE INSTANCE %s.", other)
		}
	}
	if err := machine.CheckAddress(g.opts.Listen); err != nil {
		return sqlerr.New(sqlerr.ObjectInUse, "a successor cannot listen on %s", g.opts.Listen).WithDetail("%v.", err).
			WithHint("Choose another address in successor.listen.")
	}
	return nil
}

// forget unregisters a successor, unless another one has taken its name.
func (g *registry) forget(s *successor) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if name := s.record.Config.Name; g.successors[name] == s {
		delete(g.successors, name)
	}
}

// forgetIdle unregisters a successor that is not being built, and reports whether it did.
func (g *registry) forgetIdle(s *successor) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	name := s.record.Config.Name
	idle := s.cancel == nil && g.successors[name] == s
	if idle {
		delete(g.successors, name)
	}
	return idle
}

// restore reverses forgetIdle, unless another successor has taken the name.
func (g *registry) restore(s *successor) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if name := s.record.Config.Name; g.successors[name] == nil {
		g.successors[name] = s
	}
}
