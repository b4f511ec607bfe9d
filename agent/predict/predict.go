// Package predict turns the shadow's data into forecasts of volumes, load, limits, schema changes and the next minute's
// changes. It selects and prepares series, calls the models in package forecast, and stores the runs. The SQL engine
// and the orchestrator get predicted states from it.
package predict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"foreshadow/agent/database/cache"
	"foreshadow/agent/predict/findings"
	"foreshadow/agent/predict/sampler"
	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace"
	"foreshadow/forecast"
	"foreshadow/forecast/risk"
	"foreshadow/sql/history"
)

const day = 24 * time.Hour

// Rows describes the rows of tables, exactly from the shadow or approximately from a sample.
type Rows interface {
	Relations(ctx context.Context) ([]change.Relation, error)
	TimeColumns(ctx context.Context, oid uint32) ([]forecast.TimeColumn, error)
	DailyCounts(ctx context.Context, oid uint32, column string) (time.Time, []float64, error)
	RowCount(ctx context.Context, oid uint32) (int64, error)
	ColumnUses(ctx context.Context, oid uint32, w []forecast.ColumnRequest, created string) ([]forecast.ColumnUse, error)
}

// Store provides series and stores runs.
type Store interface {
	Rows
	Position(ctx context.Context) (history.LSN, time.Time, error)
	Series(ctx context.Context, filter forecast.SeriesFilter) ([]forecast.Series, error)
	Readings(ctx context.Context, ids []string, since time.Time) (map[string][]forecast.Reading, error)
	AppendSamples(ctx context.Context, samples []forecast.Sample) error
	ChangeCounts(ctx context.Context, since time.Time, bucket time.Duration) ([]forecast.ChangeBucket, error)
	SaveRun(ctx context.Context, run forecast.Run) (int64, error)
	Thin(ctx context.Context, now time.Time) error // removes samples that are no longer needed
	SaveExpectations(ctx context.Context, expectations []forecast.Expectation) error
	ShapeChanges(ctx context.Context) (from time.Time, events []forecast.SchemaEvent, err error)
	SchemaStatements(ctx context.Context, after time.Time) ([]change.Statement, error)
	AppendSchemaEvents(ctx context.Context, events []forecast.SchemaEvent) (int, error)
	SchemaEvents(ctx context.Context) ([]forecast.SchemaEvent, error)
}

// Options configures a Runner. Only Store is required. Interval is 15 minutes by default.
type Options struct {
	Store      Store
	Ready      <-chan struct{}                          // closed when the initial copy is complete; nil means ready
	Sampled    <-chan struct{}                          // closed when keys, references and partitions have been read; may be nil
	Sample     func(context.Context)                    // takes a sample now; nil disables early runs
	Shares     func() map[string]float64                // of the recent load, by statement; required with Sample
	Ranges     func() []forecast.PartitionRange         // partition bounds
	References func() []forecast.Reference              // foreign keys; tables without timestamps follow their parents
	Partitions func() []forecast.Reference              // each partition with its ancestors
	Excluded   func() []change.Relation                 // tables that are measured but not captured; may be nil
	Held       func() map[string]sampler.Held           // tables currently locked by transactions
	Usage      func() []forecast.RoleUsage              // all entries of pg_stat_statements
	Inbox      string                                   // directory of queued imports; may be empty
	Events     string                                   // file of known load events, read at every run; may be empty
	DSN        string                                   // the primary, which is checked after each run; empty means no findings
	Standbys   func(context.Context) []findings.Standby // may be nil
	Ages       Ages                                     // may be nil
	Revision   func(oid uint32) uint64                  // changes with a table's rows; nil or 0 means unknown
	Caches     *cache.Group                             // of the agent; may be nil
	Found      func(findings.List)                      // called with the findings of each run; may be nil
	Accepted   []forecast.Acknowledgment                // findings that need no attention
	Created    []string                                 // declared creation times, as schema.table.column
	Interval   time.Duration
	Rates      risk.Rates // speeds of schema changes; zero means the defaults
	Clock      func() time.Time
	Log        *slog.Logger
}

// Runner computes forecasts periodically and answers queries from the last run. It is safe for concurrent use.
type Runner struct {
	o      Options
	reader *reader
	coming expecting
	turn   chan struct{} // held during a run

	last   atomic.Pointer[snapshot] // nil before the first run
	found  atomic.Pointer[findings.List]
	plans  atomic.Pointer[findings.Plans]
	failed atomic.Bool // the last periodic run failed
	model  atomic.Pointer[parsedModel]
}

// parsedModel is a model with its effective parameters.
type parsedModel struct {
	Model
	params Params
}

// Model is the predictive model as decided by governance. Values override the default parameters.
type Model struct {
	Version             int64
	Values              map[string]string
	Initialized, Active bool
}

// snapshot is a run with its inputs.
type snapshot struct {
	in     *inputs
	run    forecast.Run
	tables map[uint32]tableState // by OID
}

// New returns a Runner with default parameters.
func New(o Options) (*Runner, error) {
	if o.Store == nil {
		return nil, errors.New("predict needs a store")
	}
	o.Interval = cmp.Or(max(o.Interval, 0), 15*time.Minute)
	if o.Clock == nil {
		o.Clock = time.Now
	}

	if o.Ready == nil {
		ready := make(chan struct{})
		close(ready)
		o.Ready = ready
	}
	o.Rates = cmp.Or(o.Rates, risk.DefaultRates)
	none := func() []forecast.Reference { return nil }
	if o.References == nil {
		o.References = none
	}

	if o.Partitions == nil {
		o.Partitions = none
	}
	if o.Ranges == nil {
		o.Ranges = func() []forecast.PartitionRange { return nil }
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	r := &Runner{o: o, turn: make(chan struct{}, 1)}
	r.reader = newReader(&r.o, o.Store)
	return r, r.SetModel(Model{})
}

// SetModel sets the parameters for later runs. Invalid ones are rejected and change nothing.
func (r *Runner) SetModel(m Model) error {
	params, err := readParams(m.Values)
	if err != nil {
		return err
	}
	m.Values = maps.Clone(m.Values)
	r.model.Store(&parsedModel{m, params})
	return nil
}

// Params returns the parameters in effect.
func (r *Runner) Params() Params { return r.model.Load().params }

// CreationTimes returns the columns that are declared to hold creation times, as schema.table.column.
func (r *Runner) CreationTimes() []string { return r.o.Created }

// Run waits for capture to be ready, then forecasts at each interval and stores the expected changes every minute,
// until ctx is canceled. Failed runs are logged and retried.
func (r *Runner) Run(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-r.o.Ready:
	}

	var both sync.WaitGroup
	both.Go(func() { // a long run must not delay expectations
		for range pace.Every(ctx, 15*time.Second) {
			if err := r.Expect(ctx); err != nil && ctx.Err() == nil {
				r.o.Log.Warn("could not store expected changes", "error", err)
			}
		}
	})

	due, failures := time.Time{}, 0
	for range pace.Every(ctx, min(r.o.Interval, 15*time.Second)) {
		taken, now := r.importInbox(ctx), r.o.Clock()
		if now.Before(due) && !taken {
			continue
		}
		due = now.Add(r.o.Interval)
		_, err := r.Refresh(ctx)
		r.failed.Store(err != nil)
		if err == nil {
			failures = 0
		} else if ctx.Err() == nil {
			failures++
			due = now.Add(pace.Backoff{First: 5 * time.Second, Max: min(r.o.Interval, time.Minute)}.Pause(failures))
			r.o.Log.Warn("could not renew forecasts", "error", err, "retry_at", due)
		}
	}
	both.Wait()
	return nil
}

// Refresh forecasts everything now, stores the run and returns it.
func (r *Runner) Refresh(ctx context.Context) (*forecast.Run, error) {
	if err := r.acquireTurn(ctx); err != nil {
		return nil, err
	}
	defer r.releaseTurn()
	return r.refresh(ctx)
}

// refresh implements Refresh. The caller holds the turn.
func (r *Runner) refresh(ctx context.Context) (*forecast.Run, error) {
	if r.o.Sampled != nil { // a run without the keys would wrongly report no limits
		select {
		case <-r.o.Sampled:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}

	r.reader.forgetSmallTables()
	model, began := r.model.Load(), time.Now()
	in, err := r.reader.gather(ctx, model.params)
	if err != nil {
		return nil, err
	}

	run := forecast.Run{StartedAt: in.samples.at, Horizon: in.p.Horizon, Version: model.Version,
		Parameters: inForce(model.Values)}
	volumes, err := in.volumes.results(ctx)
	if err != nil {
		return nil, err
	}

	loads, err := in.loads.results(ctx, r.o.Log)
	if err != nil {
		return nil, err
	}
	run.Results = append(volumes, loads...)
	if run.Limits, err = in.bounds().find(ctx, "", loads); err != nil {
		return nil, err
	}
	run.Schema = in.schemaChanges(in.p.SchemaWithin, in.p.LimitHorizon, run.Limits)
	if err := r.o.Store.AppendSamples(ctx, in.learned); err != nil {
		return nil, fmt.Errorf("append samples: %w", err)
	}

	in.learned = nil
	if run.ID, err = r.o.Store.SaveRun(ctx, run); err != nil {
		return nil, fmt.Errorf("save run: %w", err)
	}
	if err := r.o.Store.Thin(ctx, run.StartedAt); err != nil {
		r.o.Log.Warn("could not remove old samples", "error", err)
	}
	r.last.Store(&snapshot{in: in, run: run, tables: r.reader.tableStates()})
	r.o.Log.Info("forecasts renewed", "run", run.ID, "series", len(run.Results), "limits", len(run.Limits),
		"schema_changes", len(run.Schema), "took", time.Since(began).Round(time.Millisecond))
	r.renewFindings(ctx, in, run.Limits)
	return &run, nil
}

// Last returns the time and limits of the latest run, or zero values before the first run since startup.
func (r *Runner) Last() (at time.Time, limits []forecast.Limit) {
	run := r.lastRun()
	return run.StartedAt, run.Limits
}

func (r *Runner) lastRun() forecast.Run { return cmp.Or(r.last.Load(), &snapshot{}).run }

// Failed reports whether the last attempt to renew the forecasts failed.
func (r *Runner) Failed() bool { return r.failed.Load() }
