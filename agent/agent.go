// Package agent assembles the components of Foreshadow into one process, and starts and stops them. Only the command
// line may import it.
package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"foreshadow/agent/config"
	"foreshadow/agent/console"
	"foreshadow/agent/governance/audit"
	"foreshadow/agent/governance/notice"
	"foreshadow/agent/governance/policy"
	"foreshadow/agent/mirror"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/shadow/ingest"
	"foreshadow/cluster"
	"foreshadow/cluster/pace"
	"foreshadow/pgwire"
	"foreshadow/sql/engine"
)

// Options configures New. Users holds the entries of the users file. History is a CSV file of load history to import
// once. Look, if set, is the interval at which policy conditions are evaluated, and every evaluation counts toward
// firing. By default one evaluation per day counts.
type Options struct {
	Settings *config.Settings
	Users    []config.User
	History  string
	Look     time.Duration
	Version  string
	Log      *slog.Logger
}

// Agent is the sidecar process for one primary.
type Agent struct {
	options  Options
	settings *config.Settings
	log      *slog.Logger

	databases  *Set
	mirror     *mirror.Mirror
	instances  *orchestrator.Orchestrator
	rehearser  Rehearser
	cluster    *cluster.Node
	audit      *audit.Trail
	notices    *notice.Sender
	successors *Service
	policies   *policy.Runner
	masker     Masker
	logins     Logins
	engine     *engine.Engine
	wire       *pgwire.Server
	registry   *prometheus.Registry
	statements statementMetrics
	console    *console.Server

	undelivered atomic.Int64 // notices that the webhook rejected

	closers []func() error // in the order of opening
	closing sync.Once
	ready   chan struct{}
	opened  atomic.Bool // set when all fields are initialized
}

// New opens the stores and listeners, so addresses are known before Run is called. Restoring or rebuilding the history
// can take a long time; canceling ctx aborts it.
func New(ctx context.Context, o Options) (*Agent, error) {
	a := &Agent{options: o, settings: o.Settings, log: o.Log, ready: make(chan struct{})}
	if err := a.open(ctx); err != nil {
		return nil, errors.Join(err, a.Close())
	}
	a.opened.Store(true)
	return a, nil
}

// Addr returns the address that clients connect to.
func (a *Agent) Addr() string { return a.wire.Addr().String() }

// Database returns the database named in the connection string.
func (a *Agent) Database() string { return a.settings.Source.Database() }

// Ready is closed when the initial copy is done and connections are served.
func (a *Agent) Ready() <-chan struct{} { return a.ready }

// Copies lists the running and finished initial table copies.
func (a *Agent) Copies() (list []ingest.Operation) {
	for _, d := range a.databases.List() {
		list = append(list, d.Ingest.Operations()...)
	}
	return slices.DeleteFunc(list, func(o ingest.Operation) bool { return o.Object == ingest.AllTables })
}

// Run runs the agent until ctx is canceled or a component fails permanently. It disconnects clients first, then stops
// the other components, and closes the stores last.
func (a *Agent) Run(ctx context.Context) error {
	defer func() { _ = a.Close() }() // a normal return reports this error below
	// Clients are stopped first, because their statements need the other components.
	inner, stopInner := context.WithCancel(context.WithoutCancel(ctx))
	defer stopInner()
	parts, inner := errgroup.WithContext(inner)
	d := Reconciler{a.cluster, a.databases, a.instances, a.successors, a.settings.Instances.RequireActivation, a.log}
	runAll(inner, parts, map[string]func(context.Context) error{
		"mirror": a.mirror.Run, "databases": a.databases.Run, "orchestrator": a.instances.Run, "cluster": a.cluster.Run,
		"certificates": a.watchCertificates, "password": a.renewPasswords, "webhook": newWebhook(a).Run, "audit": a.audit.Run,
		"notices": a.notices.Run, "successors": a.successors.run, "policies": a.runPolicies,
		"snapshots": a.releaseSnapshots,
		"logins":    func(ctx context.Context) error { return a.logins.follow(ctx, a.wire.TerminateUser) },
		"follow":    d.Run, "ready": a.announce, "history": a.importHistory,
		"members": func(ctx context.Context) error { return d.Bootstrap(ctx, a.options.Users) },
	})
	clients, outer := errgroup.WithContext(ctx)
	clients.Go(func() error { return a.wire.Run(outer) })
	if a.console != nil {
		clients.Go(func() error { return a.console.Run(outer) })
	}
	clients.Go(func() error { // A failed component also stops the listeners.
		select {
		case <-inner.Done():
			return context.Cause(inner)
		case <-outer.Done():
			return nil
		}
	})
	err := clients.Wait()
	stopInner()
	partsErr := parts.Wait()
	if ctx.Err() != nil {
		err = nil
	}
	return errors.Join(partsErr, err, a.Close())
}

// runAll runs the components until ctx is canceled. An earlier error is prefixed with the component's name.
func runAll(ctx context.Context, parts *errgroup.Group, runs map[string]func(context.Context) error) {
	for name, run := range runs {
		parts.Go(func() error {
			if err := run(ctx); err != nil && ctx.Err() == nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			return nil
		})
	}
}

// Close closes everything that New opened, in reverse order. Run also calls it.
func (a *Agent) Close() (err error) {
	a.closing.Do(func() {
		for _, closer := range slices.Backward(a.closers) {
			err = errors.Join(err, closer())
		}
	})
	return err
}

// announce closes Ready once the initial copy is complete and the mirror is ready.
func (a *Agent) announce(ctx context.Context) error {
	select {
	case <-a.mirror.Ready():
	case <-ctx.Done():
		return nil
	}
	for !a.databases.Settled() {
		if !pace.Sleep(ctx, 100*time.Millisecond) {
			return nil
		}
	}
	close(a.ready)
	a.log.Info("ready", "addr", a.Addr(), "databases", a.databases.Names())
	return nil
}

func (a *Agent) importHistory(ctx context.Context) error {
	if a.options.History == "" {
		return nil
	}
	d, err := a.databases.Lookup(a.Database())
	n := 0
	if err == nil {
		n, err = d.Predictor.ImportCSV(ctx, a.options.History)
	}
	if err != nil {
		return fmt.Errorf("import load history: %w", err)
	}
	a.log.Info("load history imported", "values", n)
	return nil
}
