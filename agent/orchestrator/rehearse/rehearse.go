// Package rehearse tries out on predictive instances what the primary will meet: its projected load, the next release,
// a crash. Each run ends with a report that outlives the instance. The SQL statements RUN LOAD, TEST RELEASE and RUN
// DRILL come here. It never connects to the primary and decides on no approval.
package rehearse

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/inside"
	"foreshadow/agent/orchestrator/local"
	"foreshadow/forecast"
	"foreshadow/sql/history"
)

// Instances are the predictive instances of this agent.
type Instances interface {
	// Use gives a ready instance itself.
	Use(ctx context.Context, name string) (*inside.Lease, error)
	// Copy gives a copy of one, on a server of its own that Release removes.
	Copy(ctx context.Context, name string) (*local.Lease, error)
	// SparingDisk does something and ends its context when the disk is nearly full. All work on a copy belongs in it.
	SparingDisk(ctx context.Context, do func(context.Context) error) error
	// Track shows work in foreshadow.operations.
	Track(kind, object string) (step func(phase string, done, total int64, unit string), end func(error))
}

// Source is the database that an instance was made of. Past, Growth, Written and Usage may be nil.
type Source struct {
	Predictor Predictor
	SystemID  string // of the primary, which nothing may run against
	Past      Past   // nil if nothing is known of it
	// Raised is how much greater Past's positions are than the primary's own, whose log has gone back.
	Raised history.LSN
	// Growth is how many times the load of the coming week is expected at the end of each day after from, at least up to
	// a time; no days are no answer.
	Growth func(ctx context.Context, to time.Time) (from time.Time, days []forecast.Quantiles, err error)
	// Written are the transactions since a time by what they wrote, the most frequent first.
	Written func(ctx context.Context, since time.Time) ([]forecast.Transactions, error)
	// Usage tells which roles send each statement.
	Usage func() []forecast.RoleUsage
}

// Predictor forecasts the primary's load.
type Predictor interface {
	PredictedState(ctx context.Context, horizon time.Time) (forecast.PredictedState, error)
}

// Options configures a Runner. Dir, Instances and Source are required.
type Options struct {
	Dir       string // of the reports
	Instances Instances
	Source    func(name string) (Source, error)
	// Restore runs the user's own restore command. It gives a server that is not started; nil if no command is set.
	Restore func(ctx context.Context, instance string) (*local.Lease, error)
	// Rebuild gives a running server with all rows that the agent's own history has of an instance's source, and up to
	// which position they are. entered is told each phase as it begins. It may be nil.
	Rebuild func(ctx context.Context, instance string, entered func(phase string)) (*local.Lease, history.LSN, error)
	Now     func() time.Time
	Log     *slog.Logger
}

// Runner runs rehearsals and keeps their reports. Its methods may be called concurrently.
type Runner struct {
	opts     Options
	removing sync.WaitGroup // servers of drills that were cancelled

	mu      sync.Mutex
	reports []Report        // the oldest first
	loaded  map[string]bool // instances on which a load runs
}

// New reads the reports of earlier runs.
func New(o Options) (*Runner, error) {
	if o.Dir == "" || o.Instances == nil || o.Source == nil {
		return nil, errors.New("rehearse: Dir, Instances and Source are required")
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Log == nil {
		o.Log = slog.New(slog.NewTextHandler(io.Discard, nil))
	}
	r := &Runner{opts: o, loaded: map[string]bool{}}
	return r, r.load()
}
