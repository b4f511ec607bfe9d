// Package successor builds a physical standby of the primary on this host and keeps it ready to take over: it plans
// one for a horizon, copies the data, bounds what that costs the primary, and checks a list all the time that says
// whether a switch would work. It never switches: agent/orchestrator/successor/switchover does. The standby's server outlives the
// agent. Nothing is ever written to a primary but one replication slot for each successor.
package successor

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/forecast"
)

// Options configures a Keeper. Dir, Listen and DSN are required.
type Options struct {
	Dir            string // of all successors; the OS user that runs PostgreSQL must have access
	Listen         string // HOST:PORT of a successor until it takes over
	BinDir, OSUser string // as in postgres.Options
	DSN            string // of the primary, with its password; the role needs REPLICATION and pg_monitor
	WALKeep        int64  // most bytes of log that the primary keeps for a successor; default 16 GB
	Rate           int64  // most bytes a second that a build copies; 0 = without bound

	// Predicted gives the state at a time of each followed database; nil plans for today's size.
	Predicted func(ctx context.Context, at time.Time) ([]forecast.PredictedState, error)
	// Rehearsed is when a successor's primary was last rehearsed on a copy, zero for never; nil is never.
	Rehearsed       func() time.Time
	RehearsedWithin time.Duration // how old that may be; default 7 days

	// Track shows an operation in foreshadow.operations; nil shows none.
	Track func(kind, object string) (step func(phase string, done, total int64, unit string), end func(error))
	// Tell is called when people should know: a successor became ready or stopped being so, or is built anew.
	Tell func(name, subject, text string)

	CheckEvery time.Duration // default 5 s
	Now        func() time.Time
	Log        *slog.Logger
}

// States of a successor.
const (
	Building  = "building"
	Streaming = "streaming" // it has not been checked since it was started
	Ready     = "ready"
	NotReady  = "not ready"
	Switching = "switching" // the switchover has it
	Primary   = "primary"   // it has taken over
)

// Status is a row of foreshadow.successors: an item of the list that is checked. A successor that is being built has one
// item, its build.
type Status struct {
	Name, State, Item string
	OK                bool
	Found, Needed     string
	CheckedAt         time.Time
}

// Keeper owns the successors of an agent. Its methods may be called concurrently.
type Keeper struct {
	opts   Options
	host   string // of Listen
	port   int
	me     string // the OS user that the agent runs as
	role   string // the agent's on the primary
	closed chan struct{}

	dumpCache time.Duration // how often a successor writes down what its cache holds
	lookEvery time.Duration // at a build
	reserve   int64         // bytes that stay free on a successor's disk, which may be the primary's
	known     sync.Map      // settings that this host's PostgreSQL has
	building  sync.Mutex    // held while one is built, or what is left of it is removed

	mu         sync.Mutex
	successors map[string]*successor
}

// New loads what is there, and removes what an earlier process did not complete. It touches no primary.
func New(o Options) (*Keeper, error) {
	if o.Dir == "" || o.Listen == "" || o.DSN == "" {
		return nil, errors.New("successor: Dir, Listen and DSN are required")
	}
	k := &Keeper{closed: make(chan struct{}), dumpCache: time.Minute, lookEvery: time.Second,
		reserve: diskReserve, successors: map[string]*successor{}}
	if err := k.defaults(o); err != nil {
		return nil, err
	}
	return k, k.load()
}

func (k *Keeper) defaults(o Options) (err error) {
	host, port, err := net.SplitHostPort(o.Listen)
	if err == nil {
		k.port, err = strconv.Atoi(port)
	}
	if err != nil || host == "" || k.port <= 0 {
		return errors.New("successor.listen must be of the form HOST:PORT")
	}
	k.host = host
	cfg, err := conninfo.Parse(o.DSN)
	if err != nil {
		return err
	}
	me, err := user.Current()
	if err != nil {
		return err
	}
	k.role, k.me = cfg.User, me.Username
	o.WALKeep, o.CheckEvery = cmp.Or(o.WALKeep, 16<<30), cmp.Or(o.CheckEvery, 5*time.Second)
	o.RehearsedWithin = cmp.Or(o.RehearsedWithin, 7*24*time.Hour)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Log == nil {
		o.Log = slog.New(slog.NewTextHandler(io.Discard, nil))
	}
	if o.Rehearsed == nil {
		o.Rehearsed = func() time.Time { return time.Time{} }
	}
	if o.Tell == nil {
		o.Tell = func(string, string, string) {}
	}
	if o.Track == nil {
		o.Track = func(string, string) (func(string, int64, int64, string), func(error)) {
			return func(string, int64, int64, string) {}, func(error) {}
		}
	}
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return err
	}
	k.opts = o
	k.opts.Dir, err = resolve(o.Dir)
	return err
}

// resolve gives a folder's path without links, as a switchover finds those of servers.
func resolve(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(dir)
}
