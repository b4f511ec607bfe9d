// Package rehearsal holds what the tests on predictive instances share: their inputs, and the store of their reports,
// which outlive the instance. Its subpackages load, release and drill run the tests. They never connect to the primary and do not
// decide on approvals.
package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"runtime"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/difference"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/environment"
	"foreshadow/agent/rehearsal/activity"
	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/forecast/risk"
	"foreshadow/sql/history"
)

// Origin is where the copies of a test come from. A test gets its servers in no other way.
type Origin interface {
	// Use leases the unchanged database, which a release test only reads.
	Use(ctx context.Context, name string) (*host.Lease, error)
	// Copy returns a separate server with that database, which the test may change, and which Release removes.
	Copy(ctx context.Context, name string) (*host.Lease, error)
}

// PartialCopier is an Origin that can copy a server without the files of its large tables.
type PartialCopier interface {
	// CopyWithout returns a stopped copy of a server, which lacks some relations and all other databases. The relations must be
	// truncated before they are used. omitted has their paths, as pg_relation_filepath returns them.
	CopyWithout(ctx context.Context, original *host.Lease, omitted []string) (*host.Lease, error)
}

// Instances gives access to the agent's predictive instances.
type Instances interface {
	Origin
	Supervisor
}

// Progress reports how much of a phase is done.
type Progress = func(phase string, done, total int64, unit string)

// Supervisor limits and shows the work on an instance.
type Supervisor interface {
	// WithHostDiskGuard runs do and cancels its context when the disk is nearly full. All work on a copy must run under it.
	WithHostDiskGuard(ctx context.Context, name string, do func(context.Context) error) error
	// Track shows work in foreshadow.operations.
	Track(kind, object string) (step Progress, end func(error))
}

// Source is the source database of an instance. Past, Growth, Written, Usage and Cluster may be nil.
type Source struct {
	Predictor Predictor
	Sample    func(context.Context) // brings Usage up to date; may be nil
	SystemID  string                // of the primary, on which nothing may run
	Past      History               // nil without captured history
	// IsRestored means that the primary is a trial's dump, so that the tester's role does not exist in production.
	IsRestored bool
	// IsDirect means that the copies have the rows of that dump or backup as they are, and that nothing was captured.
	IsDirect bool
	// Scales compares some tables of a trial, by schema.name, with production's. It is nil unless IsRestored is set.
	Scales func(ctx context.Context, unchanged *pgx.Conn, tables map[string]bool) ([]difference.Scale, error)
	// Raised is the offset of History's LSNs from the primary's. It is nonzero if the primary's LSN has moved backward.
	Raised history.LSN
	// Growth returns the expected load at the end of each day after from, at least until to, as a multiple of the
	// coming week's load. days is empty if the growth is unknown.
	Growth func(ctx context.Context, to time.Time) (from time.Time, days []forecast.Quantiles, err error)
	// Written returns the transactions since a time, grouped by what they wrote, most frequent first.
	Written func(ctx context.Context, since time.Time) ([]forecast.Transactions, error)
	// Readings returns the sampler's readings of some series since a time, by ID. It may be nil.
	Readings func(ctx context.Context, ids []string, since time.Time) (map[string][]forecast.Reading, error)
	// Usage returns the roles that send each statement.
	Usage func() []forecast.RoleUsage
	// Lineages holds the earlier names of tables and columns.
	Lineages []change.Lineage
	// SchemaChanges returns the changes of tables and columns since capture began, oldest first. It may be nil.
	SchemaChanges func(ctx context.Context) (from time.Time, events []forecast.SchemaEvent, err error)
	// Activity reads the primary's table counters, as catalog.ReadActivity does. It requires Usage and Baseline, and is
	// nil if the counters are not those of production.
	Activity func(ctx context.Context) ([]catalog.Activity, error)
	// Baseline returns the results that Activity and Usage had at an earlier time, if there are any.
	Baseline func() activity.Reading
	// Coverage returns the period in which Activity and Usage can have missed no statement. It may be nil.
	Coverage func() catalog.Coverage
	// MinEvidence is how long that period must be before its silence proves anything.
	MinEvidence time.Duration
	// Collection is set if Activity and Usage are those of a single reading of the primary.
	Collection activity.Collection
	// Standbys reads the primary's standbys. It may be nil.
	Standbys func(ctx context.Context) (activity.Standbys, error)
	// Environment reads what an instance lacks of production. It may be nil.
	Environment func(ctx context.Context) (environment.Environment, error)
	// Cluster reads the properties of the primary that matter for an upgrade.
	Cluster func(ctx context.Context) (catalog.Cluster, error)
}

// Predictor forecasts the primary's load.
type Predictor interface {
	PredictedState(ctx context.Context, horizon time.Time) (forecast.PredictedState, error)
}

// Captured gives access to the current captured rows of a database, with the privileges of a login.
type Captured interface {
	// ReadRows runs a query as a risk.RowReader does.
	ReadRows(ctx context.Context, user, database, sql string, bytes int) (string, error)
	// Assess tries a script as EXPLAIN RISK does.
	Assess(ctx context.Context, user, database, script string, horizon time.Duration) ([]risk.Assessment, error)
}

// Options configures a Runner. Dir, Instances and Source are required.
type Options struct {
	Dir       string        // directory of the reports
	Retention time.Duration // of the reports; 0 keeps all
	Instances Instances
	Source    func(name string) (Source, error)
	Captured  func() Captured // required for release tests that name a user
	// MissingRole returns the name of a login's role if the primary has never had it, and otherwise "". It may be nil.
	MissingRole func(user string) string
	// Restore runs the configured restore command and returns a stopped server. It is nil if no command is set.
	Restore func(ctx context.Context, instance string) (*host.Lease, error)
	// Rebuild builds a running server from the agent's history of an instance's source, and returns the LSN of its
	// data. It calls entered at the start of each phase. Rebuild may be nil.
	Rebuild func(ctx context.Context, instance string, entered func(phase string)) (*host.Lease, history.LSN, error)
	// ConcurrentTests is the number of release tests that may run at once. 0 means one for every two CPUs.
	ConcurrentTests int
	UpgradeBin      string // directories of other PostgreSQL versions; see postgres.FindUpgrade
	Now             func() time.Time
	Log             *slog.Logger

	// MemoFile keeps the parameters and measurements of the last release test, which contain row values. It may be empty.
	MemoFile string
}

// Runner gives rehearsals their instances and stores their reports. It is safe for concurrent use.
type Runner struct {
	Options
	queue    *queue         // of release tests
	loaded   sync.Map       // names of the instances on which a load runs
	removing sync.WaitGroup // background cleanup of canceled drills

	mu     sync.Mutex
	latest latestReports
}

// New returns a Runner for the stored reports.
func New(o Options) (*Runner, error) {
	if o.Dir == "" || o.Instances == nil || o.Source == nil {
		return nil, errors.New("rehearse: Dir, Instances and Source are required")
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	r := &Runner{Options: o, queue: newQueue(cmp.Or(o.ConcurrentTests, max(1, runtime.GOMAXPROCS(0)/2)))}
	return r, r.load()
}

// OwnerRows runs a query as the owner of a server, on a new connection.
func OwnerRows[T any](ctx context.Context, server *host.Lease, sql string, args ...any) ([]T, error) {
	conn, err := server.Connect(ctx, server.Name)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return catalog.Rows[T](ctx, conn, sql, args...)
}

// Reserve reserves an instance for one load, because concurrent loads would distort each other's latencies.
func (r *Runner) Reserve(instance string) (unreserve func(), free bool) {
	_, busy := r.loaded.LoadOrStore(instance, true)
	return func() { r.loaded.Delete(instance) }, !busy
}

// Go runs work that may outlast a canceled rehearsal.
func (r *Runner) Go(work func()) { r.removing.Go(work) }

// Close waits until the servers of canceled drills are removed.
func (r *Runner) Close() error {
	r.removing.Wait()
	return nil
}
