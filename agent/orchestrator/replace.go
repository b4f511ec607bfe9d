package orchestrator

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/sql/sqlerr"
)

// superseded is the state of an instance value whose place in the registry was taken. It is never stored.
const superseded = "superseded"

var errSuperseded = sqlerr.New(sqlerr.ObjectNotInState, "the predictive instance or its copy was changed concurrently").
	WithHint("Try again.")

// hostName names the instance's pod, and begins the names of its servers. Each rebuild has another.
func (c *InstanceConfig) hostName() string {
	if c.Generation == 0 {
		return c.Name
	}
	return c.Name + "-" + strconv.Itoa(c.Generation)
}

func (c *InstanceConfig) newServerID() string {
	return c.hostName() + "." + strings.ToLower(rand.Text()[:8])
}

// stage registers a server that is being prepared, so that Drop and Close can cancel it. It has no stored record, so
// after a crash it is removed as an orphan. admit may be nil; it runs with the registry locked.
func (o *Orchestrator) stage(ctx context.Context, r record, admit func() error) (context.Context, *instance, error) {
	o.registry.mu.Lock()
	defer o.registry.mu.Unlock()
	switch parent := o.instances[r.Config.Name]; {
	case o.open.Err() != nil:
		return nil, nil, errStopping
	case parent == nil || parent.record.State != Ready:
		return nil, nil, errUnknownInstance(r.Config.Name)
	case admit != nil:
		if err := admit(); err != nil {
			return nil, nil, err
		}
	}

	r.State = Building
	ctx, cancel := context.WithCancelCause(ctx)
	staged := &instance{record: r, staged: true, cancel: cancel, done: make(chan struct{})}
	o.instances["staged "+r.serverID()] = staged
	return ctx, staged, nil
}

// replace prepares a server for r and puts it in the place of old, which is nil for a new copy. Whichever of the two
// servers is left over is removed.
func (o *Orchestrator) replace(ctx context.Context, old *instance, r record, admit func() error,
	prepare func(context.Context, *instance) error) error {
	ctx, staged, err := o.stage(ctx, r, admit)
	if err != nil {
		return err
	}
	defer func() {
		o.registry.mu.Lock()
		defer o.registry.mu.Unlock()
		delete(o.instances, "staged "+r.serverID())
		staged.cancel(nil)
		close(staged.done)
	}()

	err = prepare(ctx, staged)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err == nil {
		err = o.commit(old, staged)
	}

	unused := old
	if err != nil {
		unused = staged
	}
	if unused != nil {
		o.removeUnused(ctx, unused, old != nil && old.record.Config.Generation != r.Config.Generation)
	}
	return err
}

// commit stores the record of next, and gives its server the place of old. The write of the record decides which of the
// two survives a crash.
func (g *registry) commit(old, next *instance) error {
	g.files.mu.Lock()
	defer g.files.mu.Unlock()
	r := g.recordOf(next)
	r.State = Ready
	if old != nil && g.recordOf(old).State != Ready || r.Copy != nil && g.parentOf(r) == nil {
		return errSuperseded
	}
	if old != nil && old.record.Config.Generation == r.Config.Generation { // freeSpace may have run meanwhile
		r.BaselineBytes = g.recordOf(old).BaselineBytes
	}
	if err := g.files.write(r); err != nil {
		return err
	}

	current := &instance{record: r, cancel: func(error) {}, server: next.currentServer()}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.instances[r.key()], next.record.State = current, superseded
	if old != nil {
		old.record.State = superseded
	}
	return nil
}

// removeUnused removes a server, or its whole host. What remains after a failure is later removed as an orphan.
func (o *Orchestrator) removeUnused(ctx context.Context, i *instance, wholeHost bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	remove := o.removeServer
	if wholeHost {
		remove = o.removeHost
	}
	if err := remove(ctx, i); err != nil {
		o.opts.Log.Warn("could not remove an unused server", "instance", i.record.Config.Name, "error", err)
	}
}

// removeOrphans removes the servers of a host that no record names.
func (g *registry) removeOrphans(ctx context.Context, h host.Host, keepAuxiliary bool, log *slog.Logger) error {
	ids, err := h.Servers(ctx) // before the records are read, because a server is registered first
	for _, id := range ids {
		owned := g.anyRecord(func(r *record) bool { return r.ownsServer(id) })
		if owned || keepAuxiliary && strings.Contains(id, auxiliaryMark) {
			continue
		}
		log.Warn("removing a server that an interrupted operation left", "server", id)
		err = errors.Join(err, h.Control(id).Remove(ctx))
	}
	return err
}
