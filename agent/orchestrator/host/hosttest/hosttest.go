// Package hosttest provides an instance without an orchestrator, for tests of rehearsals.
package hosttest

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/local"
	"foreshadow/agent/postgres/pgtest"
)

// Instance is a running local server. It answers to every instance name.
type Instance struct {
	*host.Lease
	Dir     string             // holds the data directories
	Copies  atomic.Int64       // counts the auxiliary servers
	OnPhase func(phase string) // may be nil
	Ended   error              // the result of the last tracked operation

	t testing.TB

	mu sync.Mutex // guards Ended during parallel operations
}

// New starts a server that is removed at the end of the test. It does not create the database.
func New(t testing.TB, database string, spec host.Spec) *Instance {
	t.Helper()
	machine, err := local.New(local.Options{Dir: pgtest.Dir(t)})
	if err != nil {
		t.Fatal(err)
	}

	i := &Instance{t: t, Dir: machine.DataDir(""), Lease: &host.Lease{
		Server:  host.NewServer(machine, database, spec, slog.New(slog.DiscardHandler)),
		Details: host.Details{Name: database, Source: "shop", Memory: 256 << 20, Release: func() {}}}}
	t.Cleanup(func() { i.remove(i.Server) })
	if err := i.Create(t.Context(), spec); err != nil {
		t.Fatal(err)
	}
	return i
}

func (i *Instance) remove(s *host.Server) {
	if err := s.Remove(context.Background()); err != nil {
		i.t.Error(err)
	}
}

// Run runs a script as the owner, and returns the first value of its last result.
func (i *Instance) Run(database, sql string) string {
	i.t.Helper()
	conn, err := i.Connect(i.t.Context(), database)
	if err != nil {
		i.t.Fatal(err)
	}
	defer conn.Close(context.Background())

	results, err := conn.PgConn().Exec(i.t.Context(), sql).ReadAll()
	if err != nil {
		i.t.Fatal(err)
	}
	if len(results) == 0 || len(results[len(results)-1].Rows) == 0 {
		return ""
	}
	return string(results[len(results)-1].Rows[0][0])
}

func (i *Instance) Use(context.Context, string) (*host.Lease, error) { return i.Lease, nil }

func (i *Instance) Copy(ctx context.Context, _ string) (*host.Lease, error) {
	return i.Auxiliary("copy", func(s *host.Server) error {
		if err := s.CopyFrom(ctx, i.ID); err != nil {
			return err
		}
		return s.Start(ctx)
	})
}

// Auxiliary leases another server, which create creates.
func (i *Instance) Auxiliary(kind string, create func(*host.Server) error) (*host.Lease, error) {
	made := &host.Lease{Server: i.Sibling(fmt.Sprint(kind, i.Copies.Add(1))), Details: i.Details}
	made.Release = func() { i.remove(made.Server) }
	if err := create(made.Server); err != nil {
		made.Release()
		return nil, err
	}
	return made, nil
}

func (i *Instance) WithHostDiskGuard(ctx context.Context, _ string, do func(context.Context) error) error {
	return do(ctx)
}

func (i *Instance) Track(string, string) (step func(string, int64, int64, string), end func(error)) {
	step = func(phase string, _, _ int64, _ string) {
		if i.OnPhase != nil {
			i.OnPhase(phase)
		}
	}
	return step, func(err error) {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.Ended = err
	}
}
