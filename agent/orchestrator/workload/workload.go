// Package workload runs statements at given rates against a predictive instance, and measures how it bears them. It is
// called by the orchestrator, which knows the forecasts and gives the rates. It never runs against anything else: see
// Guard.
//
// The load is an open loop: calls begin when the schedule says so, whether or not earlier ones have ended, and their
// latency counts from that moment. So a server that stalls is not asked less, and the stall shows in every call that it
// delayed.
package workload

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
)

// Statement is one statement of the load.
type Statement struct {
	Text string // as pg_stat_statements has it, or with constants
	// Rate is how often it is called in a second, all in all: calls within a Group count too.
	Rate float64
	// Curve, if given, has the rate of each minute in place of Rate; the last one stays.
	Curve []float64
	// Rows is how many rows a call returns or changes on the primary; parameters are chosen to match. Without Measured,
	// 0 means that this is not known, and parameters are chosen that find any rows.
	Rows     float64
	Measured bool
	Time     float64 // milliseconds that it takes on the primary in a second; 0 if not known
}

// Group is a transaction that the application writes: its statements are called in order, between BEGIN and COMMIT.
type Group struct {
	Statements []int // indexes in Options.Statements
	Rate       float64
}

// Connect opens a connection to the instance.
type Connect func(context.Context) (*pgx.Conn, error)

// Guard is what a connection is held against before anything runs. A load can only reach an instance of ours.
type Guard struct {
	SocketDir  string // the directory of the instance's unix socket; empty in Kubernetes
	Primary    string // system identifier of the primary
	Postmaster int    // of the instance, if its process is known: else it must not have the primary's identifier
}

type Options struct {
	Guard      Guard
	Connect    Connect // as the role that the statements run as
	Watch      Connect // as a role that sees all sessions and reads all tables; nil is Connect
	Statements []Statement
	Groups     []Group
	Duration   time.Duration
	Horizon    time.Time // of the newest rows; now() in statements is shifted there, unless it is zero
	Factor     float64   // multiplies all rates; 0 is 1
	Seed       uint64    // the same seed gives the same schedule

	// Calibration, if not nil, has the parameters chosen by trial calls, and keeps the result for later runs.
	Calibration *Calibration

	Goal *Goal // that Run holds the load against; nil is none

	Connections int // sessions at most; 0 is 20
	Waiting     int // calls that may wait for a session, others are dropped; 0 is 10,000

	PID      int            // of the postmaster, for its processor time; 0 is not known
	Progress func(Progress) // called about once a second; may be nil
}

// Progress is how far a run is. A search for the headroom consists of several; Rest is then an estimate for all.
type Progress struct {
	Factor        float64
	Elapsed, Rest time.Duration
	Calls, Errors int64
}

// Report is what a run has measured. It holds neither constants nor values of parameters.
type Report struct {
	Factor   float64
	Duration time.Duration // of the schedule
	// Intended calls were due. Of these Calls were answered, also with an error, Unfinished were still running or waiting
	// when the run ended, and Dropped found too many others waiting.
	Intended, Calls, Errors, Unfinished, Dropped int64
	IntendedRate, Rate                           float64       // calls a second, due and answered
	P50, P95, P99                                time.Duration // of all calls
	Statements                                   []Result
	Skipped                                      []Skipped
	Breach                                       *Breach // how Options.Goal was missed; nil if it was kept
	Server                                       Server
}

// Result is what one statement did. Latencies count from the time at which a call was due.
type Result struct {
	Index                   int // in Options.Statements
	Text                    string
	Calls, Unfinished, Rows int64
	Errors                  map[string]int64 // by SQLSTATE
	P50, P95, P99           time.Duration
	Low, High               time.Duration // the median lies between them, with 99 % confidence
	Plan                    string        // its nodes with tables and indexes, without conditions
	PlanHash                string        // equal for plans of the same shape
	Guessed                 []int         // parameters whose values are mere defaults of their type, by number
	Sets                    int           // how many fixed sets of parameters the calls took turns with; 0 if each call had its own
}

// Skipped is a statement that does not run.
type Skipped struct {
	Text    string // empty if it could not be read
	Index   int    // in Options.Statements
	Reason  string
	Utility bool // it is no query, so that it has no plan anywhere
}

// ErrNotAnInstance refuses a connection to anything but a predictive instance.
var ErrNotAnInstance = errors.New("load runs against predictive instances only")

// Run runs the load. When ctx ends, it stops within a second and returns what was measured until then, with ctx's
// error. It leaves no session.
func Run(ctx context.Context, o Options) (*Report, error) {
	l, err := open(ctx, o)
	if err != nil {
		return nil, err
	}
	defer l.close()
	if o.Goal == nil {
		return l.run(ctx, l.o.Factor, l.o.Duration)
	}
	quiet, err := l.quiet(ctx)
	if err != nil {
		return nil, err
	}
	r, err := l.run(ctx, l.o.Factor, l.o.Duration)
	if err == nil {
		r.Breach = o.Goal.breach(r, quiet)
	}
	return r, err
}
