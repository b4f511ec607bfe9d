package orchestrator

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/sql/sqlerr"
)

// instance is a stored record plus its runtime state. registry.mu guards record.
type instance struct {
	record record                  // record.Config is immutable
	cancel context.CancelCauseFunc // cancels the build, if it is still running
	done   chan struct{}           // closed when the build ends; nil if an earlier process built the instance
	err    error                   // result of the build; set before done is closed
	staged bool                    // see stage

	mu     sync.Mutex // serializes starting, stopping and destroying the server
	server *host.Server
}

// isListed is false for copies and staged servers.
func (i *instance) isListed() bool { return !i.staged && i.record.Copy == nil }

// wait waits for the end of the build.
func (i *instance) wait(ctx context.Context) error {
	if i.done == nil {
		return nil
	}
	select {
	case <-i.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// currentServer returns the instance's server, or nil.
func (i *instance) currentServer() *host.Server {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.server
}

// setServer replaces the instance's server.
func (i *instance) setServer(s *host.Server) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.server = s
}

// registry holds the instances by name and stores their records. It does not start or stop servers.
type registry struct {
	files records

	mu          sync.Mutex
	instances   map[string]*instance // by record.key
	connections map[string]int       // proxied, by the same key
}

// claim adds i under its name and returns it. If an instance with the same hash is already building or ready, claim
// returns that one instead.
func (g *registry) claim(i *instance) (*instance, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	name := i.record.Config.Name
	switch old, ok := g.instances[name]; {
	case !ok || old.record.State == Failed:
		g.instances[name] = i
		return i, nil
	case old.record.Hash == i.record.Hash && old.record.State != Dropping:
		return old, nil
	}
	return nil, errInstanceExists(name)
}

// change changes an instance's record in memory only, and returns the result.
func (g *registry) change(i *instance, do func(r *record)) record {
	g.mu.Lock()
	defer g.mu.Unlock()
	do(&i.record)
	return i.record
}

func (g *registry) recordOf(i *instance) record { return g.change(i, func(*record) {}) }

// update changes an instance's record and stores it, unless it is staged.
func (g *registry) update(i *instance, do func(r *record)) error {
	if i.staged {
		g.change(i, do)
		return nil
	}
	g.files.mu.Lock()
	defer g.files.mu.Unlock()
	if current, _ := g.lookup(i.record.key()); current != i {
		return errSuperseded
	}
	return g.files.write(g.change(i, do))
}

// anyRecord reports whether a record matches, other than that of a failed build.
func (g *registry) anyRecord(matches func(*record) bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, i := range g.instances {
		if i.record.State != Failed && matches(&i.record) {
			return true
		}
	}
	return false
}

func (g *registry) lookupReady(name string) (*instance, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch i, ok := g.instances[name]; {
	case !ok || !i.isListed() || i.record.State == Failed:
		return nil, errUnknownInstance(name)
	case i.record.State != Ready:
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "predictive instance %q is not ready: %s", name, i.record.State)
	default:
		return i, nil
	}
}

func (g *registry) lookup(name string) (*instance, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	i, ok := g.instances[name]
	if !ok {
		return nil, errUnknownInstance(name)
	}
	return i, nil
}

func (g *registry) all() map[string]*instance {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.instances)
}

// Exists reports whether an instance with this name exists or is being built.
func (g *registry) Exists(name string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	i, ok := g.instances[name]
	return ok && i.isListed() && i.record.State != Failed
}

// Source returns the name of an instance's source database.
func (g *registry) Source(name string) (string, error) {
	i, err := g.lookup(name)
	if err != nil {
		return "", err
	}
	return i.record.Config.Source, nil
}

// acquireSlot takes one of the instance's connection slots until release is called.
func (g *registry) acquireSlot(name string) (i *instance, release func(), err error) {
	g.mu.Lock()
	defer g.mu.Unlock()

	i, ok := g.instances[name]
	switch {
	case !ok:
		return nil, nil, errUnknownInstance(name)
	case i.record.State == Failed:
		return nil, nil, sqlerr.New(sqlerr.ObjectNotInState, "build of predictive instance %q failed", name).
			WithDetail("%s", i.record.Message)
	case i.record.State != Ready:
		return nil, nil, sqlerr.New(sqlerr.CannotConnectNow, "predictive instance %q is not ready: %s", name,
			i.record.State).WithHint("See foreshadow.operations for the progress.")
	case g.connections[name] >= i.record.Config.NetworkConfiguration.MaxConnections:
		return nil, nil, sqlerr.New(sqlerr.TooManyConnections, "too many connections to predictive instance %q", name)
	}

	g.connections[name]++
	return i, sync.OnceFunc(func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.connections[name]--; g.connections[name] == 0 {
			delete(g.connections, name)
		}
	}), nil
}

func (g *registry) forget(i *instance) error {
	name := i.record.key()
	g.files.mu.Lock()
	defer g.files.mu.Unlock()
	g.mu.Lock()
	current := g.instances[name] == i
	if current {
		delete(g.instances, name)
	}
	g.mu.Unlock()
	if !current {
		return nil
	}
	return g.files.remove(name)
}

// List returns all instances, sorted by name. Failed builds are listed for one day.
func (g *registry) List() []Instance {
	g.mu.Lock()
	defer g.mu.Unlock()
	out := make([]Instance, 0, len(g.instances))
	for _, i := range g.instances {
		if !i.isListed() {
			continue
		}
		r := i.record
		out = append(out, Instance{Name: r.Config.Name, State: r.State, Source: r.Config.Source,
			Fidelity: r.Config.DataSeed.Fidelity, Horizon: r.Config.Horizon, AsOfLSN: r.Config.DataSeed.LSN,
			RequestID: r.RequestID, SizeBytes: r.SizeBytes, MaxSize: r.MaxSize, CreatedAt: r.CreatedAt,
			ExpiresAt: r.ExpiresAt, Message: r.fullMessage(), Connections: g.connections[r.key()], Volume: r.Config.Volume,
			Share: r.Config.DataSeed.Share, Load: r.Config.Load,
			Backend: cmp.Or(r.Config.Backend, onHost)})
	}
	slices.SortFunc(out, func(a, b Instance) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// Reports returns the fidelity reports of all instances, sorted by name.
func (g *registry) Reports() []ReportRow {
	var out []ReportRow
	for _, i := range g.all() {
		if i.isListed() {
			out = append(out, g.recordOf(i).Report...)
		}
	}
	slices.SortStableFunc(out, func(a, b ReportRow) int { return strings.Compare(a.Name, b.Name) })
	return out
}
