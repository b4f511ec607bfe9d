package orchestrator

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/build/masking"
	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/agent/orchestrator/host/local"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/machine"
	"foreshadow/sql/sqlerr"
)

// Options configures an Orchestrator. Dir, Source and Schema are required.
type Options struct {
	Dir            string // holds all instances; must be accessible to the PostgreSQL OS user
	BinDir, OSUser string
	Locales        postgres.LocaleDir
	Source         func(name string) (Source, error) // looks up a source database
	Schema         Schema
	Masking        Masking                                         // nil masks nothing
	MaskDecisions  func(source string) ([]masking.Decision, error) // oldest first; may be nil
	Reserved       func() []string                                 // names an instance may not take: the source databases
	Backend        string                                          // default backend; local if empty
	Kubernetes     func() (*kubernetes.Cluster, error)
	KeepOrphans    func() bool   // reports that unknown pods may be those of the agent that this one was copied from
	TTL            time.Duration // default 7 days
	MaxSize        int64         // upper limit of max_size; default 100 GB
	Memory         int64         // limit per instance; default is the lesser of 2 GB and a quarter of the agent's memory
	LocalMemory    int64         // total memory of the local instances; 0 means no limit
	CPU            int
	MaxConnections int                                    // through the agent, per instance; default 20
	Nice           int                                    // CPU priority of builds; see postgres.Options
	Disk           func() (free, all int64, err error)    // defaults to the file system of Dir
	CheckEvery     time.Duration                          // interval of TTL, size and health checks; default 15 s
	ClockLibrary   func() string                          // default postgres.FindClockLibrary
	CopyEnded      func(context.Context, NamedCopy) error // audits the end of a copy that nobody dropped; may be nil
	Now            func() time.Time
	Log            *slog.Logger

	local     *local.Host
	runID     string    // differs after each start of the agent
	abandoned *sync.Map // names of auxiliary servers that could not be removed
}

// Orchestrator manages the lifecycle of an agent's predictive instances. It is safe for concurrent use.
type Orchestrator struct {
	registry
	operations
	backtests
	planner
	servers

	opts  Options
	open  context.Context // ends with Close
	close context.CancelFunc
}

var errStopping = sqlerr.New(sqlerr.AdminShutdown, "agent is shutting down")

// New loads the records and removes incomplete instances of an earlier process. Run starts the ready ones.
func New(o Options) (*Orchestrator, error) {
	if o.Dir == "" || o.Source == nil || o.Schema == nil {
		return nil, errors.New("orchestrator: Dir, Source and Schema are required")
	}
	if err := defaults(&o); err != nil {
		return nil, err
	}
	for _, name := range []string{"records", "backtests"} {
		if err := os.MkdirAll(filepath.Join(o.Dir, name), 0o755); err != nil {
			return nil, err
		}
	}

	orch := &Orchestrator{opts: o, operations: operations{now: o.Now, log: o.Log},
		registry: registry{files: recordsIn(filepath.Join(o.Dir, "records")), instances: map[string]*instance{},
			connections: map[string]int{}},
		backtests: backtests{files: recordsIn(filepath.Join(o.Dir, "backtests")), results: map[string]*BacktestResult{}}}
	orch.servers = servers{opts: &orch.opts, registry: &orch.registry, operations: &orch.operations,
		cluster: kubernetesBackend{opts: &orch.opts}}
	orch.planner = planner{opts: &orch.opts, registry: &orch.registry, backtests: &orch.backtests, servers: &orch.servers}
	orch.open, orch.close = context.WithCancel(context.Background())
	if err := errors.Join(orch.recover(&o), orch.loadBacktests(o.Now())); err != nil {
		return nil, fmt.Errorf("recover predictive instances: %w", err)
	}
	return orch, nil
}

func defaults(o *Options) error {
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return err
	}
	o.Dir = dir
	o.TTL, o.CheckEvery = cmp.Or(o.TTL, 7*24*time.Hour), cmp.Or(o.CheckEvery, 15*time.Second)
	o.MaxSize = cmp.Or(o.MaxSize, 100<<30)
	o.CPU, o.MaxConnections = cmp.Or(o.CPU, runtime.GOMAXPROCS(0)), cmp.Or(o.MaxConnections, 20)
	if o.Memory == 0 {
		o.Memory = 2 << 30
		if all, _, err := machine.Memory("/"); err == nil {
			o.Memory = min(o.Memory, all.Total/4)
		}
	}
	o.Backend = cmp.Or(o.Backend, onHost)
	if o.Kubernetes == nil {
		o.Kubernetes = func() (*kubernetes.Cluster, error) {
			return nil, errors.New("no Kubernetes cluster is configured for this agent")
		}
	}
	if o.Reserved == nil {
		o.Reserved = func() []string { return nil }
	}
	if o.ClockLibrary == nil {
		o.ClockLibrary = postgres.FindClockLibrary
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))

	o.runID, o.abandoned = strings.ToLower(rand.Text()[:5]), &sync.Map{}
	o.local, err = local.New(local.Options{Dir: o.Dir, BinDir: o.BinDir, OSUser: o.OSUser, Locales: o.Locales,
		Disk: o.Disk, ClockLibrary: o.ClockLibrary, Log: o.Log})
	return err
}

// timestamp returns the current time in the form that records store.
func (o *Options) timestamp() time.Time { return o.Now().UTC().Truncate(time.Second) }

// schemaDir holds the dump during a build. It is next to the data directories so that the same cleanup covers it.
func (o *Options) schemaDir(name string) string { return o.local.DataDir(name) + ".schema" }

// Run starts the ready instances, then periodically checks their age, size and health. It returns nil when ctx ends.
func (o *Orchestrator) Run(ctx context.Context) error {
	ticking, stop := context.WithCancel(ctx)
	defer stop()
	defer context.AfterFunc(o.open, stop)()
	var guard sync.WaitGroup
	guard.Go(func() { o.guardDisk(ticking) })
	guard.Go(func() { o.sweepCluster(ticking) })
	o.checkInstances(ticking)
	guard.Wait()
	return nil
}

// Close cancels and cleans up running builds and stops the local servers. The next Run restarts the ready instances.
func (o *Orchestrator) Close() error {
	o.close() // before the instances are listed, so that Create cancels any later build
	all := o.all()
	for _, i := range all {
		i.cancel(errStopping)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, i := range all {
		if i.done != nil {
			<-i.done
		}
	}
	return o.opts.local.StopAll(ctx)
}
