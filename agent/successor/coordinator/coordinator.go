// Package coordinator joins the keeper of successors with the switchover, so that an interrupted switchover is resolved
// before successors are maintained. The agent runs it, and governance calls it for approved requests.
package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/successor"
	"foreshadow/agent/successor/switchover"
	"foreshadow/cluster/pace"
)

// Options configures a Service. Open fills in the callbacks through which the switcher reaches the successors.
type Options struct {
	Keeper   successor.Options
	Switcher switchover.Options
	// MayBeCopy reports whether the agent may run in a restored backup. Open does not call it, and it may be nil.
	MayBeCopy func() bool
}

// Service manages standbys of the primary and switchovers to them.
type Service struct {
	*successor.Keeper
	Switcher *switchover.Switcher
	log      *slog.Logger
	logged   time.Time // the last error of recovered
	cluster  switchover.Cluster
	partners func() []Partner // nil before Join

	mayBeCopy func() bool
}

// Open opens the successors, and completes or rolls back an interrupted switchover.
func Open(ctx context.Context, o Options) (*Service, error) {
	keeper, err := successor.New(o.Keeper)
	if err != nil {
		return nil, err
	}
	s := &Service{Keeper: keeper, log: o.Switcher.Log, mayBeCopy: o.MayBeCopy}
	o.Switcher.Standby, o.Switcher.Ready, o.Switcher.Follow = s.standby, s.items, s.Adopt
	o.Switcher.Locate = func(ctx context.Context, name string) string { return s.Find(ctx, name).Agent }
	o.Switcher.Notify = o.Keeper.Notify
	if s.Switcher, err = switchover.New(o.Switcher); err != nil {
		return nil, errors.Join(err, keeper.Close())
	}
	s.recovered(ctx)
	return s, nil
}

// retryInterval is the pause between attempts to end an unfinished switchover.
const retryInterval = time.Second

func (s *Service) standby(name string) (switchover.Standby, error) {
	server, err := s.Server(name)
	if err != nil { // a nil *Server must not become a non-nil interface
		return nil, err
	}
	return server, nil
}

// items returns a successor's readiness checks.
func (s *Service) items(name string) (out []switchover.Item) {
	for _, i := range s.List() {
		if i.Name == name {
			out = append(out, switchover.Item{Name: i.Item, OK: i.OK, Found: i.Found, Needed: i.Needed})
		}
	}
	return out
}

// StandbyName returns the name that the current primary will have as a standby after the switchover.
func (s *Service) StandbyName(name string) string {
	for _, i := range s.List() {
		if i.State == successor.Primary { // a promoted successor keeps its name
			return i.Name
		}
	}
	return name + "_previous"
}

// Suspended reports whether the successors and their slots may be another agent's, and so must be left alone.
func (s *Service) Suspended() bool { return s.mayBeCopy != nil && s.mayBeCopy() }

// Run maintains the successors, once any interrupted switchover is resolved. It also ends switchovers that wait for
// another agent.
func (s *Service) Run(ctx context.Context) error {
	var keeper errgroup.Group
	keeper.Go(func() error { s.limitUnattended(ctx); return nil })
	started := false
	for range pace.Every(ctx, retryInterval) {
		resolved := !s.Switcher.Unfinished() || s.recovered(ctx)
		if resolved && !started && !s.Suspended() {
			started = true
			keeper.Go(func() error { return s.Keeper.Run(ctx) })
		}
	}
	return keeper.Wait()
}

// recovered finishes or rolls back an unfinished switchover, and reports whether that succeeded.
func (s *Service) recovered(ctx context.Context) bool {
	err := s.Switcher.Recover(ctx)
	if err != nil && !errors.Is(err, switchover.ErrPending) && time.Since(s.logged) > 5*time.Second {
		s.logged = time.Now()
		s.log.Error("could not yet finish or roll back an interrupted switchover", "error", err)
	}
	return err == nil
}

func (s *Service) AnyReady() bool {
	return slices.ContainsFunc(s.List(), func(i successor.Status) bool { return i.State == successor.Ready })
}

func (s *Service) Names() (names []string) {
	for _, i := range s.List() {
		names = append(names, i.Name)
	}
	return names
}
