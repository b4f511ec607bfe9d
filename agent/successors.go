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

// successors keeps standbys of the primary ready, and makes one the primary.
type successors struct {
	*successor.Keeper
	switcher *switchover.Switcher
	log      *slog.Logger
}

// successorsDir is the folder of all successors. One that has taken over is the primary.
func successorsDir(s *config.Settings) string {
	return cmp.Or(s.Successor.Dir, filepath.Join(s.Server.DataDir, "successors"))
}

// RevivePrimary starts a primary that was a successor, where it has ended with its host or was killed. It comes before New,
// and before whatever else of the agent can take long or fail, as applications wait for it.
func RevivePrimary(ctx context.Context, s *config.Settings, log *slog.Logger) {
	if !Used(s.Server.DataDir) {
		return
	}
	locked, err := lock(s.Server.DataDir)
	if err == nil {
		err = errors.Join(successor.Revive(ctx, successor.Options{Dir: successorsDir(s), BinDir: s.Server.PGBin,
			OSUser: s.Server.OSUser, Log: log}), locked.Close())
	}
	if err != nil {
		log.Error("it is not known whether a successor is the primary and has to be started", "error", err)
	}
}

// openSuccessors opens both, and ends a switch that was broken off, without which there may be no primary. What else they
// need is opened later.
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
	a.successors = &successors{log: a.log}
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
	a.successors.switcher, err = switchover.New(switchover.Options{Dir: a.dir("switchover"), DSN: dsn,
		Slots: func() []switchover.Slot {
			if a.databases == nil { // a switch is ended before they are open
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

// RemoveSuccessors ends all of them, also one that has taken over, and removes their data. The agent must have ended.
func (a *Agent) RemoveSuccessors(ctx context.Context) error { return a.successors.Remove(ctx) }

// predicted is the state of each followed database at a time.
func (a *Agent) predicted(ctx context.Context, at time.Time) (all []forecast.PredictedState, err error) {
	for _, d := range a.databases.list() {
		one, err := d.predictor.PredictedState(ctx, latest(at, time.Now().Add(time.Minute))) // it looks ahead only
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

// rehearsedAt is when the last rehearsal passed: its instance was a copy of the primary.
func (a *Agent) rehearsedAt() (last time.Time) {
	for _, p := range a.rehearser.Reports() {
		if p.Verdict == rehearse.Pass && p.EndedAt.After(last) {
			last = p.EndedAt
		}
	}
	return last
}

// captureSlots are those that capture reads. It leaves databases that were closed or dropped.
func (ds *databases) captureSlots() (all []switchover.Slot) {
	for _, d := range ds.list() {
		if !d.left.Load() {
			all = append(all, switchover.Slot{Database: d.name, Name: slot(ds.settings, d.name)})
		}
	}
	return all
}

// knownSlots are those of the databases that the settings name, or else of which the agent has a history.
func knownSlots(s *config.Settings) (all []switchover.Slot) {
	names := s.Source.Names()
	if s.Source.All() {
		names = keptNames(s)
	}
	for _, name := range names {
		all = append(all, switchover.Slot{Database: name, Name: slot(s, name)})
	}
	return all
}

func (s *successors) standby(name string) (switchover.Standby, error) {
	server, err := s.Server(name)
	if err != nil { // a nil *Server must not become a non-nil interface
		return nil, err
	}
	return server, nil
}

// items is the checked list of a successor.
func (s *successors) items(name string) (out []switchover.Item) {
	for _, i := range s.List() {
		if i.Name == name {
			out = append(out, switchover.Item{Name: i.Item, OK: i.OK, Found: i.Found, Needed: i.Needed})
		}
	}
	return out
}

// afterwards is the name under which the primary goes on once a successor has taken over.
func (s *successors) afterwards(name string) string {
	for _, i := range s.List() {
		if i.State == successor.Primary { // it was a successor itself
			return i.Name
		}
	}
	return name + "_previous"
}

// run looks after the successors, once no switch is broken off.
func (s *successors) run(ctx context.Context) error {
	for !s.recovered(ctx) {
		if !pace.Sleep(ctx, followEvery) {
			return nil
		}
	}
	return s.Run(ctx)
}

// recovered ends a switch that was broken off, forward or back, and says whether that is done.
func (s *successors) recovered(ctx context.Context) bool {
	err := s.switcher.Recover(ctx)
	if err != nil {
		s.log.Error("a switch that was broken off is neither done nor undone yet", "error", err)
	}
	return err == nil
}

func (s *successors) ready() bool {
	return slices.ContainsFunc(s.List(), func(i successor.Status) bool { return i.State == successor.Ready })
}

func successorLine(s successor.Status) []any {
	return []any{s.Name, s.State, s.Item, s.OK, known(s.Found), known(s.Needed), moment(s.CheckedAt)}
}

// succeeds says whether parameters ask for a successor.
func succeeds(params ast.Params) bool {
	return strings.EqualFold(values(params)["role"], "successor")
}

// successor plans a standby that is ready to take over.
func (p planner) successor(ctx context.Context, in engine.Intent, st ast.CreateInstance) (successor.Config, error) {
	return p.successors.Plan(ctx, successor.Request{Name: st.Name, Source: in.Source, Horizon: in.Horizon,
		Params: values(st.Params)})
}

// switchOver plans the switch to a successor. The old primary goes on as its standby.
func (p planner) switchOver(ctx context.Context, q *state.Propose, st ast.SwitchOver) (switchover.Plan, error) {
	q.Kind, q.Target.Name = state.SwitchOver, st.Name
	plan, err := p.successors.switcher.Plan(ctx, st.Name, values(st.Params))
	if q.Args = map[string]string{state.ArgStandby: p.successors.afterwards(st.Name)}; plan.Manager != "" {
		q.Args = map[string]string{state.ArgManager: plan.Manager}
	}
	return plan, err
}

// successorOf reads the plan of a successor; ok is false for one of an instance.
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

func (e *executor) createSuccessor(ctx context.Context, c successor.Config, r state.Request, err error) (string, error) {
	if err != nil {
		return "", err
	}
	if err := e.successors.Create(ctx, c, r.Hash, int64(r.ID)); err != nil {
		return "", err
	}
	return fmt.Sprintf("successor %s streams; foreshadow.successors says when it is ready", c.Name), nil
}

// switchOver is called again when it was broken off.
func (e *executor) switchOver(ctx context.Context, r state.Request) (string, error) {
	receipt, err := e.successors.switcher.Execute(ctx, r)
	if errors.Is(err, switchover.ErrUndecided) {
		err = fmt.Errorf("%w: %w", cluster.ErrUndecided, err)
	}
	return receipt, err
}

func (s *successors) names() (names []string) {
	for _, i := range s.List() {
		names = append(names, i.Name)
	}
	return names
}
