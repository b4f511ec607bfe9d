package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"foreshadow/agent/admin"
	"foreshadow/agent/config"
	"foreshadow/agent/console"
	"foreshadow/agent/governance/notice"
	"foreshadow/agent/mirror"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/local"
	"foreshadow/agent/orchestrator/masking"
	"foreshadow/agent/orchestrator/planonly"
	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/cluster"
	"foreshadow/cluster/raftnode"
	"foreshadow/pgwire"
	"foreshadow/sql/catalog"
	"foreshadow/sql/engine"
)

// maxClients limits concurrent clients. Each can use a backend of the mirror, which also needs internalSessions for the
// agent's internal queries.
const (
	maxClients       = 200
	internalSessions = 20
)

// open opens the components in dependency order, starting with those that applications may be waiting for. Close
// releases whatever was opened, even after an error.
func (a *Agent) open(ctx context.Context) error {
	successors := func() error { return a.openSuccessors(ctx) }
	restore := func() error { return Restore(ctx, a.settings, a.log) }
	databases := func() error { return a.openDatabases(ctx) }
	for _, step := range []func() error{a.openDataDir, a.openPassword, successors, a.openAdmin, restore, a.fitMemory,
		databases, a.openInstances, a.openNotices, a.openCluster, a.openAudit, a.openPolicies, a.openSnapshots,
		a.openClients, a.openMetrics} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// dir returns a path in the data directory.
func (a *Agent) dir(name string) string { return filepath.Join(a.settings.Server.DataDir, name) }

// DataDirUsed reports whether an agent has ever used the data directory.
func DataDirUsed(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "lock"))
	return err == nil
}

// LockDataDir locks a data directory until the returned file is closed.
func LockDataDir(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock data directory: %w", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("lock data directory %s: another agent is using it", dir), f.Close())
	}
	return f, nil
}

// openDataDir creates and locks the data directory.
func (a *Agent) openDataDir() error {
	dir := a.settings.Server.DataDir
	if err := os.MkdirAll(dir, 0o711); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	locked, err := LockDataDir(dir)
	if err == nil {
		a.closers = append(a.closers, locked.Close)
	}
	return err
}

// openAdmin starts the health endpoints early, because restoring the history or rebuilding a database file can take a
// long time.
func (a *Agent) openAdmin() error {
	a.statements = newStatements()
	a.registry = a.newRegistry()
	addr := a.settings.Server.AdminListen
	if addr == "" {
		return nil
	}
	server, err := admin.New(admin.Options{Addr: addr, Registry: a.registry, Ready: a.health, Log: a.log})
	if err != nil {
		return fmt.Errorf("listen for administration: %w", err)
	}
	a.closers = append(a.closers, server.Close)
	return nil
}

func (a *Agent) openDatabases(ctx context.Context) error {
	server, source := a.settings.Server, a.settings.Source
	dsn, err := SourceDSN(source)
	if err != nil {
		return err
	}
	a.databases = newDatabases(a.settings, a.log)
	a.databases.handover = a.successors.Switcher.Handover
	a.databases.notify = func(n notice.Notice) { a.notices.Send(n) } // opened later, before capture runs
	a.closers = append(a.closers, a.databases.Close)
	o := mirror.Options{All: source.All(), Found: a.databases.Found, Dir: a.dir("mirror"), SourceDSN: dsn,
		CatalogSQL: catalog.SQL, BinDir: server.PGBin, OSUser: server.OSUser, MaxSessions: maxClients + internalSessions + console.MaxPages,
		Log: a.log}
	if len(source.Databases) > 0 {
		o.Databases = source.Names()
	}
	if a.mirror, err = mirror.New(o); err != nil {
		return err
	}
	a.databases.mirror, a.databases.register = a.mirror, a.addSource
	return a.databases.OpenKnown(ctx)
}

func (a *Agent) openInstances() (err error) {
	s := a.settings
	size, err := config.ParseSize(s.Instances.MaxSize)
	if err != nil {
		return err
	}
	cluster := sync.OnceValues(a.kubernetes)
	a.instances, err = orchestrator.New(orchestrator.Options{
		Dir: a.dir("instances"), BinDir: s.Server.PGBin, OSUser: s.Server.OSUser, Source: a.instanceSource, Schema: Schema{a.mirror},
		Masking: func(ctx context.Context, database string, o masking.Options) (masking.Plan, error) {
			return a.masker.Plan(ctx, database, o)
		},
		Reserved: func() []string {
			return append(append(a.databases.Names(), a.successors.Names()...), "postgres", "template0", "template1")
		},
		TTL: s.Instances.TTL, MaxSize: size, Nice: s.Instances.Nice, Log: a.log,
		Backend: s.Instances.Backend, Kubernetes: cluster,
	})
	if err != nil {
		return err
	}
	a.closers = append(a.closers, a.instances.Close)
	if s.Instances.Backend == "kubernetes" {
		if _, err := cluster(); err != nil {
			return fmt.Errorf("instances.backend is kubernetes: %w", err)
		}
	}
	o := rehearse.Options{Dir: a.dir("rehearsals"), Instances: a.instances, Source: a.rehearsalSource,
		Rebuild: a.instances.Rebuild, Log: a.log}
	if command := s.Instances.RestoreCommand; command != "" {
		o.Restore = func(ctx context.Context, instance string) (*local.Lease, error) {
			return a.instances.Restore(ctx, instance, command)
		}
	}
	a.rehearser.Runner, err = rehearse.New(o)
	if err == nil {
		a.closers = append(a.closers, a.rehearser.Close)
	}
	return err
}

// rehearsalSource returns the inputs for rehearsals on a database's instances.
func (a *Agent) rehearsalSource(name string) (rehearse.Source, error) {
	d, err := a.databases.Lookup(name)
	if err != nil {
		return rehearse.Source{}, err
	}
	state, err := d.Shadow.State(context.Background())
	return rehearse.Source{Predictor: d.Predictor, SystemID: a.databases.SystemID(), Growth: d.Predictor.LoadGrowth,
		Written: d.Shadow.Transactions, Past: shadowHistory{d.Shadow}, Raised: state.Identity.Shift, Usage: d.Sampler.Usage}, err
}

// instanceSource returns the inputs for building a database's instances.
func (a *Agent) instanceSource(name string) (orchestrator.Source, error) {
	d, err := a.databases.Lookup(name)
	if err != nil {
		return orchestrator.Source{}, err
	}
	statistics := func(ctx context.Context) (planonly.Statistics, error) { return a.databases.statistics(ctx, name) }
	return orchestrator.Source{Predictor: d.Predictor, Store: Store{d.Shadow, d.Ingest}, SystemID: a.databases.SystemID(),
		Partitions: d.Sampler.Partitions, References: d.Sampler.References, Statistics: statistics}, nil
}

func (a *Agent) openCluster() (err error) {
	c := a.settings.Cluster
	o := cluster.Options{ID: c.ID, Dir: a.dir("cluster"), Log: a.log,
		Executor: &Executor{a.instances, a.successors, a.rehearser.Runner, a.databases}}
	for _, p := range c.Peers {
		id, addr, _ := strings.Cut(p, "=")
		o.Peers = append(o.Peers, raftnode.Peer{ID: id, Addr: addr})
	}
	if len(o.Peers) > 0 {
		o.Listen = c.Listen
		o.TLS = &raftnode.TLS{Cluster: c.Name, CertFile: c.CertFile, KeyFile: c.KeyFile, CAFile: c.CAFile}
	}
	if a.cluster, err = cluster.New(o); err != nil {
		return err
	}
	a.closers = append(a.closers, a.cluster.Close)
	a.masker = Masker{a.settings, a.cluster, a.databases, a.log}
	return nil
}

// source returns the engine's view of a database.
func (a *Agent) source(d *Database) engine.Source {
	s := EngineSource(d.Name, a.mirror, d.Shadow, d.Ingest)
	s.Shadow = shadows{d.Shadow, d.Ingest, func() { a.databases.Wake(d) }}
	s.Predictor, s.Comparer = forecasts{d.Predictor.Tables(), a.instances, d.Name}, d.Verifier
	s.Omissions = d.omissions
	s.Views = Views{a.settings, a.databases, a.mirror, a.cluster, a.instances, a.rehearser, a.masker,
		a.policies, a.notices, a.successors, a.registry}.of(d)
	return s
}

// addSource opens a newly discovered database and makes it available to clients.
func (a *Agent) addSource(ctx context.Context, name string) (*Database, error) {
	if a.instances.Exists(name) {
		return nil, errors.New("a predictive instance has the same name")
	}
	d, err := a.databases.Add(ctx, name)
	if err != nil {
		return nil, err
	}
	return d, a.engine.AddSource(a.source(d))
}

// openClients opens the engine and the listeners.
func (a *Agent) openClients() error {
	s := a.settings.Server
	if err := a.openLogins(); err != nil {
		return err
	}
	entered := Instances{a.logins, a.mirror, a.instances, a.successors}
	o := engine.Options{
		Logins: a.logins, Governance: AuditedGovernance{a.logins, a.audit}, Instances: entered,
		Planner: Planner{node: a.cluster, instances: a.instances, successors: a.successors, databases: a.databases, masker: a.masker,
			settings: a.settings, evaluator: a.evaluator, logins: a.logins},
		Rehearser: Rehearser{a.rehearser.Runner, entered.role, entered.mayTest}, Log: a.log, MaxQueries: a.settings.Shadow.Queries,
	}
	o.Notices, o.SystemID = a.notices, a.databases.SystemID
	o.Evidence = Snapshotter{a.databases.snapshots, a.cluster}
	for _, d := range a.databases.List() {
		o.Sources = append(o.Sources, a.source(d))
	}
	var err error
	if a.engine, err = engine.New(o); err != nil {
		return err
	}
	tls, err := TLSConfig(s)
	if err != nil {
		return err
	}
	secret, err := SaltSecret(s.DataDir)
	if err != nil {
		return err
	}
	entry := Authenticator{a.engine, a.logins, a.audit}
	a.wire, err = pgwire.New(pgwire.Options{Addr: s.Listen, TLS: tls, Handler: entry, Secret: secret,
		MaxConnections: maxClients, Ran: a.statements.ran, Slow: a.settings.Log.Slow,
		Log: a.log})
	if err != nil {
		return fmt.Errorf("listen for clients: %w", err)
	}
	a.closers = append(a.closers, func() error { return ignoreClosed(a.wire.Close()) })
	return a.openConsole(entry)
}

// ignoreClosed ignores the error from a listener that Run has already closed.
func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}
