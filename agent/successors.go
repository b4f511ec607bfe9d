package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/config"
	"foreshadow/agent/governance/notice"
	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/agent/orchestrator/successor"
	"foreshadow/agent/orchestrator/successor/switchover"
	"foreshadow/cluster"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
	"foreshadow/forecast"
	"foreshadow/sql/ast"
	"foreshadow/sql/engine"
)

// Service manages standbys of the primary and switchovers to them.
type Service struct {
	*successor.Keeper
	Switcher *switchover.Switcher
	log      *slog.Logger
}

// successorsDir returns the directory of all successors, including one that has become the primary.
func successorsDir(s *config.Settings) string {
	return cmp.Or(s.Successor.Dir, filepath.Join(s.Server.DataDir, "successors"))
}

// RevivePrimary restarts a promoted successor after a host reboot or crash. Applications are waiting for it, so call it
// before New and before anything else that can be slow or fail.
func RevivePrimary(ctx context.Context, s *config.Settings, log *slog.Logger) {
	if !DataDirUsed(s.Server.DataDir) {
		return
	}
	locked, err := LockDataDir(s.Server.DataDir)
	if err == nil {
		err = errors.Join(successor.Revive(ctx, successor.Options{Dir: successorsDir(s), BinDir: s.Server.PGBin,
			OSUser: s.Server.OSUser, Log: log}), locked.Close())
	}
	if err != nil {
		log.Error("could not determine whether a promoted successor must be started", "error", err)
	}
}

// openSuccessors creates the keeper and the switcher, and finishes or rolls back an interrupted switchover, which may
// have left no primary. Their other dependencies are opened later.
func (a *Agent) openSuccessors(ctx context.Context) error {
	s := a.settings
	dsn, err := SourceDSN(s.Source)
	if err != nil {
		return err
	}
	keep, err := config.ParseSize(s.Successor.WALKeep)
	if err != nil {
		return err
	}
	rate, err := config.ParseSize(s.Successor.Rate)
	if err != nil {
		return err
	}
	a.successors = &Service{log: a.log}
	a.successors.Keeper, err = successor.New(successor.Options{Dir: successorsDir(s), Listen: s.Successor.Listen,
		BinDir: s.Server.PGBin, OSUser: s.Server.OSUser, DSN: dsn, WALKeep: keep, Rate: rate,
		Predicted: a.predicted, Rehearsed: a.rehearsedAt, RehearsedWithin: s.Successor.Rehearsed,
		Track: func(kind, object string) (func(string, int64, int64, string), func(error)) {
			return a.instances.Track(kind, object)
		},
		Tell: func(name, subject, text string) {
			a.notices.Send(notice.Notice{Topic: "successor", Object: name, Subject: subject, Text: text,
				Statement: "SELECT item, found, needed FROM foreshadow.successors WHERE NOT ok"})
		}, Log: a.log})
	if err != nil {
		return err
	}
	a.closers = append(a.closers, a.successors.Keeper.Close)
	a.successors.Switcher, err = switchover.New(switchover.Options{Dir: a.dir("switchover"), DSN: dsn,
		Slots: func() []switchover.Slot {
			if a.databases == nil { // recovery runs before the databases are open
				return knownSlots(s)
			}
			return a.databases.captureSlots()
		}, Standby: a.successors.standby,
		Ready:  a.successors.items,
		Follow: func(f switchover.Follower) error { return a.successors.Adopt(successor.Follower(f)) },
		Stop:   s.Successor.Stop, Start: s.Successor.Start, Clients: s.Successor.Clients, Pooler: s.Successor.Pooler,
		Patroni: s.Successor.Patroni, Limit: s.Successor.Limit, Log: a.log, PatroniTLS: switchover.TLSFiles{
			CA: s.Successor.PatroniCAFile, Cert: s.Successor.PatroniCertFile, Key: s.Successor.PatroniKeyFile}})
	if err != nil {
		return err
	}
	a.successors.recovered(ctx)
	return nil
}

// RemoveSuccessors stops all successors, including a promoted one, and removes their data. The agent must be stopped.
func (a *Agent) RemoveSuccessors(ctx context.Context) error { return a.successors.Remove(ctx) }

// predicted returns the predicted state of each followed database at a time.
func (a *Agent) predicted(ctx context.Context, at time.Time) (all []forecast.PredictedState, err error) {
	for _, d := range a.databases.List() {
		one, err := d.Predictor.PredictedState(ctx, latest(at, time.Now().Add(time.Minute))) // the time must be in the future
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// rehearsedAt returns when a rehearsal last passed.
func (a *Agent) rehearsedAt() (last time.Time) {
	for _, p := range a.rehearser.Reports() {
		if p.Verdict == rehearse.Pass && p.EndedAt.After(last) {
			last = p.EndedAt
		}
	}
	return last
}

// captureSlots returns the slots that capture reads, omitting closed and dropped databases.
func (ds *Set) captureSlots() (all []switchover.Slot) {
	for _, d := range ds.List() {
		if !d.inactive.Load() {
			all = append(all, switchover.Slot{Database: d.Name, Name: SlotName(ds.settings, d.Name)})
		}
	}
	return all
}

// knownSlots returns the slots of the configured databases or, when all are followed, of those with a stored history.
func knownSlots(s *config.Settings) (all []switchover.Slot) {
	names := s.Source.Names()
	if s.Source.All() {
		names = storedNames(s)
	}
	for _, name := range names {
		all = append(all, switchover.Slot{Database: name, Name: SlotName(s, name)})
	}
	return all
}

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

// run maintains the successors, once any interrupted switchover is resolved.
func (s *Service) run(ctx context.Context) error {
	for !s.recovered(ctx) {
		if !pace.Sleep(ctx, reconcileInterval) {
			return nil
		}
	}
	return s.Run(ctx)
}

// recovered finishes or rolls back an interrupted switchover, and reports whether that succeeded.
func (s *Service) recovered(ctx context.Context) bool {
	err := s.Switcher.Recover(ctx)
	if err != nil {
		s.log.Error("could not yet finish or roll back an interrupted switchover", "error", err)
	}
	return err == nil
}

func (s *Service) AnyReady() bool {
	return slices.ContainsFunc(s.List(), func(i successor.Status) bool { return i.State == successor.Ready })
}

func successorLine(s successor.Status) []any {
	return []any{s.Name, s.State, s.Item, s.OK, nullIfZero(s.Found), nullIfZero(s.Needed), timeOrNull(s.CheckedAt)}
}

func isSuccessor(params ast.Params) bool {
	return strings.EqualFold(values(params)["role"], "successor")
}

func (p Planner) successor(ctx context.Context, in engine.Intent, st ast.CreateInstance) (successor.Config, error) {
	return p.successors.Plan(ctx, successor.Request{Name: st.Name, Source: in.Source, Horizon: in.Horizon,
		Params: values(st.Params)})
}

// switchOver plans a switchover. The old primary becomes a standby of the successor.
func (p Planner) switchOver(ctx context.Context, q *state.Propose, st ast.SwitchOver) (switchover.Plan, error) {
	q.Kind, q.Target.Name = state.SwitchOver, st.Name
	plan, err := p.successors.Switcher.Plan(ctx, st.Name, values(st.Params))
	if q.Args = map[string]string{state.ArgStandby: p.successors.StandbyName(st.Name)}; plan.Manager != "" {
		q.Args = map[string]string{state.ArgManager: plan.Manager}
	}
	return plan, err
}

// successorOf parses a successor's plan. ok is false for an instance's plan.
func successorOf(plan string) (c successor.Config, ok bool, err error) {
	var p struct {
		Role string `json:"role"`
	}
	if err := json.Unmarshal([]byte(plan), &p); err != nil || p.Role == "" {
		return c, false, err
	}
	c, err = successor.ParseConfig(plan)
	return c, true, err
}

func (e *Executor) createSuccessor(ctx context.Context, c successor.Config, r state.Request, err error) (string, error) {
	if err != nil {
		return "", err
	}
	if err := e.successors.Create(ctx, c, r.Hash, int64(r.ID)); err != nil {
		return "", err
	}
	return fmt.Sprintf("successor %s streams; foreshadow.successors says when it is ready", c.Name), nil
}

// switchOver is called again after an interruption.
func (e *Executor) switchOver(ctx context.Context, r state.Request) (string, error) {
	receipt, err := e.successors.Switcher.Execute(ctx, r)
	if errors.Is(err, switchover.ErrUndecided) {
		err = fmt.Errorf("%w: %w", cluster.ErrUndecided, err)
	}
	return receipt, err
}

func (s *Service) Names() (names []string) {
	for _, i := range s.List() {
		names = append(names, i.Name)
	}
	return names
}
