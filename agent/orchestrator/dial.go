package orchestrator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"foreshadow/agent/orchestrator/inside"
	"foreshadow/agent/orchestrator/kubernetes"
	"foreshadow/agent/orchestrator/local"
	"foreshadow/agent/orchestrator/planonly"
	"foreshadow/agent/postgres"
	"foreshadow/sql/history"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// Dial connects to an instance as a role and forwards the startup parameters that a client may set. It returns 57P03 if
// the instance is not ready, 55000 if its build failed, and 53300 at the connection limit.
func (o *Orchestrator) Dial(ctx context.Context, name, role string, params map[string]string) (*session.Proxy, error) {
	i, release, err := o.acquireSlot(name)
	if err != nil {
		return nil, err
	}
	var client *inside.Client
	server, err := o.ensureRunning(ctx, i)
	switch {
	case err != nil:
		err = sqlerr.New(sqlerr.CannotConnectNow, "predictive instance %q is not running", name).WithDetail("%s", err.Error())
	case server == nil:
		err = errUnknownInstance(name)
	default:
		client, err = server.Dial(ctx, name, role, params)
		if role == inside.Approver && sqlerr.Code(err) == sqlerr.InvalidAuthorization {
			if server.AddApprover(ctx, name, i.record.Config.approvers()) == nil {
				client, err = server.Dial(ctx, name, role, params)
			}
		}
	}
	if err != nil {
		release()
		return nil, err
	}
	if i.record.Config.DataSeed.Fidelity == fidelityPlan {
		client.Start = append(inside.Notice(planonly.Notice), client.Start...)
	}
	if notice := clockNotice(&i.record.Config, server); notice != "" {
		client.Start = append(inside.Notice(notice), client.Start...)
	}
	return &session.Proxy{Conn: &countedConn{client.Conn, release}, Start: client.Start, Cancel: client.Cancel}, nil
}

type countedConn struct {
	net.Conn
	release func()
}

// Close may be called repeatedly.
func (c *countedConn) Close() error {
	c.release()
	err := c.Conn.Close()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// Use leases a ready instance for the agent's internal use. The lease counts as a connection.
func (o *Orchestrator) Use(ctx context.Context, name string) (*inside.Lease, error) {
	i, release, err := o.acquireSlot(name)
	if err != nil {
		return nil, err
	}
	running, err := o.ensureRunning(ctx, i)
	if running == nil {
		release()
		return nil, cmp.Or(err, errUnknownInstance(name))
	}
	l := lease(&i.record.Config, running)
	l.Release = release
	return l, nil
}

// lease returns a Lease for a running server. The caller sets Release.
func lease(c *InstanceConfig, running server) *inside.Lease {
	l := &inside.Lease{Details: inside.Details{Name: c.Name, Source: c.Source, Horizon: c.Horizon, Load: cmp.Or(c.Load, 1),
		Empty: c.DataSeed.Fidelity == fidelityPlan, Sample: c.DataSeed.Fidelity == fidelitySample,
		Memory: c.InstanceSize.Memory}}
	switch s := running.(type) {
	case *local.Server:
		l.Server, l.SocketDir, l.PID = s.Server, s.SocketDir(), s.PID()
	case *kubernetes.Server:
		l.Server = s.Server
	}
	return l
}

// useLocal is like Use for a local instance, and also gives access to its files, processes and record. The lease does not
// prevent the instance from being dropped.
func (o *Orchestrator) useLocal(ctx context.Context, name string) (*local.Lease, *instance, error) {
	i, err := o.lookupLocal(name)
	if err != nil {
		return nil, nil, err
	}
	l, err := o.Use(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	server, ok := i.server.(*local.Server)
	if !ok {
		l.Release()
		return nil, nil, errUnknownInstance(name)
	}
	return &local.Lease{Server: server, Details: l.Details}, i, nil
}

// Copy copies a ready instance to a separate server, which Release removes. Run Copy and all work on the copy under
// WithDiskGuard. The same applies to Restore and Rebuild.
func (o *Orchestrator) Copy(ctx context.Context, name string) (*local.Lease, error) {
	original, i, err := o.useLocal(ctx, name)
	if err != nil {
		return nil, err
	}
	defer original.Release()
	if original.Empty { // tests and measurements without rows would be misleading
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "predictive instance %q has no rows", name).
			WithHint("Create one with fidelity = sample or full.")
	}
	size, err := local.Size(original.DataDir())
	if err != nil {
		return nil, err
	}
	if postgres.Reflinks(original.DataDir()) { // only changed blocks need space, and WithDiskGuard watches those
		size = 0
	}
	if room, err := o.opts.availableDisk(); err != nil || room < size+size/4 {
		return nil, errors.Join(err, sqlerr.New(sqlerr.DiskFull, "not enough disk space for a copy of predictive instance %q",
			name).WithDetail("The copy needs about %s, and %s is available.", units.Size(size+size/4), units.Size(room)))
	}
	return o.auxiliaryServer(ctx, i, "copy", original.Details, original.Server.Copy)
}

// Restore runs a shell command that restores a backup, and returns a stopped server with the settings of the named
// instance. Release removes the server.
func (o *Orchestrator) Restore(ctx context.Context, name, command string) (*local.Lease, error) {
	i, err := o.lookupLocal(name)
	if err != nil {
		return nil, err
	}
	source := i.record.Config.Source
	return o.auxiliaryServer(ctx, i, "restored", inside.Details{Name: source, Source: source},
		func(ctx context.Context, to local.Options) (*local.Server, error) {
			return local.Restore(ctx, to, command)
		})
}

// Rebuild builds a private server from the agent's history of the instance's source, with the settings of the instance,
// and returns the LSN of its data. Clients cannot connect to the server. entered is called at the start of each phase.
// Release removes the server.
func (o *Orchestrator) Rebuild(ctx context.Context, name string, entered func(phase string)) (
	l *local.Lease, at history.LSN, err error) {
	i, err := o.lookupLocal(name)
	if err != nil {
		return nil, 0, err
	}
	entered("plan")
	source := i.record.Config.Source
	c, err := o.Plan(ctx, Request{Name: fmt.Sprintf("rebuilt_%d", auxiliaryCount.Add(1)), Source: source,
		Params: map[string]string{"backend": onHost}})
	if err == nil {
		err = o.opts.checkCapacity(c)
	}
	if err != nil {
		return nil, 0, err
	}
	if at, err = history.ParseLSN(c.DataSeed.LSN); err != nil {
		return nil, 0, err
	}
	op := o.operations.begin("rebuild", source)
	op.entered = entered
	rebuild := func(ctx context.Context, to local.Options) (*local.Server, error) {
		c.InstanceSize.Settings = to.Settings
		b := &build{opts: &o.opts, config: c, op: op}
		_, err := b.run(ctx, func(ctx context.Context) (server, error) { return o.opts.createLocal(ctx, &c, to) }, func() {})
		made, _ := b.server.(*local.Server)
		return made, err
	}
	l, err = o.auxiliaryServer(ctx, i, "rebuilt", inside.Details{Name: c.Name, Source: source}, rebuild)
	op.end(err)
	return l, at, err
}

var auxiliaryCount atomic.Int64

// auxiliaryServer creates an auxiliary server with an instance's settings, and leases it with the details l. Auxiliary
// servers left by an earlier process are removed at startup.
func (o *Orchestrator) auxiliaryServer(ctx context.Context, i *instance, kind string, l inside.Details,
	create func(context.Context, local.Options) (*local.Server, error)) (*local.Lease, error) {
	c := &i.record.Config
	options := o.opts.server(fmt.Sprintf("%s.%s%d", c.Name, kind, auxiliaryCount.Add(1)), c.InstanceSize.Settings)
	server, err := create(ctx, options)
	l.Release = func() {
		if server != nil {
			_ = server.Kill()
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		if err := local.Remove(ctx, options); err != nil {
			o.opts.Log.Warn("could not remove an auxiliary server; it will be removed at the next start", "instance", c.Name,
				"kind", kind, "error", err)
		}
	}
	if err != nil {
		l.Release()
		return nil, err
	}
	return &local.Lease{Server: server, Details: l}, nil
}

func (c *InstanceConfig) approvers() inside.Approvers {
	return inside.Approvers{Read: c.NetworkConfiguration.ApproversRead, Own: c.NetworkConfiguration.ApproversOwn}
}
