package database

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"foreshadow/agent/config"
	"foreshadow/agent/database/group"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/predict/findings"
	"foreshadow/agent/predict/sampler"
	"foreshadow/cluster/pace"
)

// standby is a server of the settings that is read for as long as it is a standby.
type standby struct {
	conninfo.Server
	reader     *sampler.Standby
	isDeclared bool        // in source.standbys
	isStandby  atomic.Bool // when it last answered
}

// standbys holds the servers that the settings name, for one database.
type standbys []*standby

// standbyServers lists the servers that may be standbys. An observer reads only its own, since the owner reads the others.
func standbyServers(s config.Source, isObserver bool) (all standbys, err error) {
	dsn, err := SourceDSN(s)
	if err != nil {
		return nil, err
	}
	local, err := LocalDSN(s)
	if err != nil {
		return nil, err
	}

	add := func(isDeclared bool, servers ...conninfo.Server) {
		for _, server := range servers {
			if !slices.ContainsFunc(all, func(known *standby) bool { return known.Address == server.Address }) {
				all = append(all, &standby{Server: server, isDeclared: isDeclared})
			}
		}
	}
	if !isObserver {
		for _, address := range s.Standbys {
			add(true, conninfo.OtherServer(dsn, address))
		}
		if hosts := conninfo.Servers(dsn); len(hosts) > 1 {
			add(false, hosts...)
		}
	}
	if hosts := conninfo.Servers(local); s.Local != "" || isObserver && len(hosts) == 1 {
		add(false, hosts...)
	}
	return all, nil
}

// openStandbys creates the readers of a database. If dir is empty, they store nothing.
func openStandbys(s config.Source, database string, isObserver bool, dir string, o sampler.Options) (standbys, error) {
	all, err := standbyServers(s, isObserver)
	if err == nil && len(all) > 0 && dir != "" {
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return nil, fmt.Errorf("prepare the reading of standbys: %w", err)
	}

	for _, server := range all {
		server.DSN = conninfo.With(server.DSN, "dbname", database)
		own := o
		own.DSN = server.DSN
		own.Log = o.Log.With("database", database, "server", server.Address)
		if dir != "" {
			own.CallsFile = filepath.Join(dir, fmt.Sprintf("%.8x.json", sha256.Sum256([]byte(server.Address+" "+database))))
		}
		if server.reader, err = sampler.NewStandby(server.Address, own); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// run samples each server on its own, so that one that does not answer delays nothing else.
func (all standbys) run(ctx context.Context) error {
	var running sync.WaitGroup
	for _, server := range all {
		running.Go(func() {
			defer server.reader.Close()
			for {
				state := server.reader.Sample(ctx)
				server.isStandby.Store(state.System != "" && !state.IsPrimary)
				if !pace.Sleep(ctx, server.reader.Interval()) {
					return
				}
			}
		})
	}
	running.Wait()
	return nil
}

// states applies read to all servers at once, and leaves out the primary.
func (all standbys) states(read func(*sampler.Standby) sampler.StandbyState) []sampler.StandbyState {
	results := make([]sampler.StandbyState, len(all))
	var reading sync.WaitGroup
	for i, server := range all {
		reading.Go(func() { results[i] = read(server.reader) })
	}
	reading.Wait()

	return slices.DeleteFunc(results, func(state sampler.StandbyState) bool { return state.IsPrimary })
}

// withIndexUsage adds the standbys that no agent observes to those that some do. One that does not answer has no statistics.
func (all standbys) withIndexUsage(ctx context.Context, observed []findings.Standby, system string) []findings.Standby {
	for _, server := range all {
		if !server.isDeclared && !server.isStandby.Load() {
			continue
		}

		s, usage, _, err := group.Read(ctx, server.DSN)
		isKnown := slices.ContainsFunc(observed, func(other findings.Standby) bool { return other.Started.Equal(s.Started) })
		switch {
		case err != nil:
			observed = append(observed, findings.Standby{Agent: server.Address})
		case s.Role == group.Standby && s.System == system && !isKnown:
			observed = append(observed, findings.Standby{Agent: server.Address, Started: s.Started, Since: usage.Since, Used: usage.Used})
		}
	}
	return observed
}

// Standbys describes the standbys of a primary.
type Standbys struct {
	Known  []sampler.StandbyState // each server once
	Unread int                    // others that may serve reads; -1 if they could not be counted
}

// newStandbys merges the states. attached is the number of standbys that the primary has, and idle the number that serve no
// reads.
func newStandbys(states []sampler.StandbyState, system string, attached, idle int) (s Standbys) {
	slices.SortStableFunc(states, func(a, b sampler.StandbyState) int { return cmp.Compare(a.Problem, b.Problem) })
	for _, state := range states {
		isSameServer := func(other sampler.StandbyState) bool { return state.System != "" && other.Started.Equal(state.Started) }
		if slices.ContainsFunc(s.Known, isSameServer) {
			continue
		}
		if cmp.Or(state.System, system) != system {
			state = sampler.StandbyState{Name: state.Name, Problem: "it follows another primary"}
		}
		s.Known = append(s.Known, state)
		attached += state.Followers
	}

	// A standby that could not be read may be down, and so need not be among the attached ones. It is reported anyway.
	s.Unread = max(0, attached-len(s.Known)-idle)
	return s
}

// CallStandbys is the method with which the owner of a group asks an observer for ReadOwnStandbys. It takes a database name.
const CallStandbys = "standbys"

// ReadOwnStandbys reads the standbys that this agent's settings name.
func (ds *Set) ReadOwnStandbys(ctx context.Context, name string) ([]sampler.StandbyState, error) {
	d, err := ds.Lookup(name)
	if err != nil {
		return nil, err
	}
	return d.standbys.states(func(s *sampler.Standby) sampler.StandbyState { return s.Read(ctx) }), nil
}

// ReadStandbys reads all standbys of a database, also through the observers of the group.
func (ds *Set) ReadStandbys(ctx context.Context, name string) (Standbys, error) {
	states, err := ds.ReadOwnStandbys(ctx, name)
	if err != nil {
		return Standbys{}, err
	}
	states = append(states, ds.askObservers(ctx, name)...)

	source, err := CaptureOptions(ds.o.Settings, name)
	if err != nil {
		return Standbys{}, err
	}
	attached, err := findings.CountReplicas(ctx, source.DSN)
	s := newStandbys(states, ds.SystemID(), attached, ds.o.Settings.Source.IdleStandbys)
	if err != nil {
		ds.o.Log.Warn("could not count the primary's standbys", "database", name, "error", err)
		s.Unread = -1
	}
	return s, ctx.Err()
}

// observerTimeout allows for a connection, and for the readings of counters, statements and their texts.
const observerTimeout = 20 * time.Second

// askObservers leaves out an observer that does not answer. Its standby then counts as unread.
func (ds *Set) askObservers(ctx context.Context, name string) (states []sampler.StandbyState) {
	ctx, cancel := context.WithTimeout(ctx, observerTimeout)
	defer cancel()
	agents := ds.o.Group.Others()
	replies := make([][]sampler.StandbyState, len(agents))
	var asking sync.WaitGroup
	for i, agent := range agents {
		asking.Go(func() {
			if err := ds.o.Call(ctx, agent, CallStandbys, name, &replies[i]); err != nil {
				ds.o.Log.Warn("could not ask an observer for the statements of its standby", "agent", agent, "error", err)
			}
		})
	}
	asking.Wait()

	for i, reply := range replies {
		for _, state := range reply {
			state.Name = "beside agent " + agents[i] // its address is usually a local one
			states = append(states, state)
		}
	}
	return states
}

// CheckStandbys connects to the standbys of some settings. It cannot ask the observers of a group.
func CheckStandbys(ctx context.Context, s config.Source) (Standbys, error) {
	dsn, err := SourceDSN(s)
	if err != nil {
		return Standbys{}, err
	}
	primary, _, _, err := group.Read(ctx, dsn)
	if err != nil {
		return Standbys{}, err
	}
	all, err := openStandbys(s, s.Database(), false, "", sampler.Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return Standbys{}, err
	}

	states := all.states(func(reader *sampler.Standby) sampler.StandbyState {
		defer reader.Close()
		return reader.Sample(ctx)
	})
	attached, err := findings.CountReplicas(ctx, dsn)
	return newStandbys(states, primary.System, attached, s.IdleStandbys), err
}
