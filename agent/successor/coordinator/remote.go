package coordinator

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/successor"
	"foreshadow/agent/successor/switchover"
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

// Partner is another agent that has, or may have, successors of this agent's primary.
type Partner struct {
	Agent      string
	Reporting  bool
	Successors []string // as last reported
}

// Join enables successors on the hosts of other agents. Call it before the agent serves clients or other agents.
func (s *Service) Join(c switchover.Cluster, partners func() []Partner) {
	s.cluster, s.partners = c, partners
	s.Switcher.Join(c)
}

const (
	callPlan       = "plan successor"
	callPlanSwitch = "plan switchover"
	callList       = "list successors"
	callHandover   = "read handover"
)

// Serve answers the calls of other agents. Only a step of an approved switchover has side effects.
func (s *Service) Serve(ctx context.Context, from, method string, body json.RawMessage) (any, error) {
	switch method {
	case callPlan:
		return decode(ctx, body, s.Plan)
	case callPlanSwitch:
		return decode(ctx, body, s.planSwitch)
	case callList:
		return s.List(), nil
	case callHandover:
		return decode(ctx, body, func(ctx context.Context, slot string) (capture.Handover, error) {
			h, _ := s.Switcher.Handover(ctx, slot)
			return h, ctx.Err()
		})
	case switchover.CallDescribe:
		return decode(ctx, body, s.Switcher.Describe)
	case switchover.CallStep:
		return decode(ctx, body, func(ctx context.Context, c switchover.StepCall) (switchover.StepResult, error) {
			return s.Switcher.Step(ctx, from, c)
		})
	}
	return nil, sqlerr.New(sqlerr.FeatureNotSupported, "agent %q does not support %q", s.cluster.ID(), method).
		WithHint("Upgrade that agent first.")
}

func decode[In, Out any](ctx context.Context, body json.RawMessage, do func(context.Context, In) (Out, error)) (any, error) {
	var in In
	if err := json.Unmarshal(body, &in); err != nil {
		return nil, err
	}
	return do(ctx, in)
}

// Handover returns the latest proof for a capture slot, also from a switchover between two other agents.
func (s *Service) Handover(ctx context.Context, slot string) (capture.Handover, bool) {
	last, _ := s.Switcher.Handover(ctx, slot)
	for _, p := range s.partners() {
		within, cancel := context.WithTimeout(ctx, 30*time.Second) // the call waits for a running switchover
		var h capture.Handover
		if p.Reporting && s.cluster.Call(within, p.Agent, callHandover, slot, &h) == nil && h.Timeline > last.Timeline {
			last = h
		}
		cancel()
	}
	return last, last.Timeline > 0 && ctx.Err() == nil
}

// PlanOn plans a successor of the primary with the given system identifier on an agent's host; "" means this agent.
// The other agent checks its own host, and connects to the primary with its own credentials.
func (s *Service) PlanOn(ctx context.Context, agent, systemID string, r successor.Request) (c successor.Config, err error) {
	for _, i := range s.All(ctx) {
		if i.State != successor.Primary && i.State != unknown && (agent != "" || i.Agent != "") {
			return c, sqlerr.New(sqlerr.ObjectNotInState, "the primary has a successor already, %q", i.Name).
				WithHint("Drop it first: DROP PREDICTIVE INSTANCE %s.", i.Name)
		}
	}

	if agent == "" {
		return s.Plan(ctx, r)
	}
	if r.Growth, err = s.Growth(ctx, r); err == nil {
		err = s.cluster.Call(ctx, agent, callPlan, r, &c)
	}

	const hint = "On agent %s, source.dsn must name this primary and then the successor: host=a,b target_session_attrs=read-write."
	switch e := sqlerr.From(err); {
	case err != nil && e.Code == sqlerr.Internal:
		return c, sqlerr.New(sqlerr.ObjectNotInState, "agent %q: %s", agent, e.Message).WithHint(hint, agent)
	case err != nil:
		return c, e.WithDetail("%s", strings.TrimSpace("The successor was planned on agent "+agent+". "+e.Detail))
	case c.Of.SystemID != systemID:
		return c, sqlerr.New(sqlerr.ObjectNotInState, "agent %q follows another primary", agent).WithHint(hint, agent)
	}
	return c, nil
}

// Status is a checklist item of a successor on Agent's host, or on this one if Agent is empty.
type Status struct {
	successor.Status
	Agent string
}

const (
	unknown     = "unknown" // the state of a successor whose agent does not answer
	listTimeout = 2 * time.Second
)

// All returns the checklists of the primary's successors on all hosts. The item "agent" names another host's agent.
func (s *Service) All(ctx context.Context) (all []Status) {
	for _, i := range s.List() {
		all = append(all, Status{Status: i})
	}
	if s.partners == nil {
		return all
	}
	partners := s.partners()
	lists := make([][]Status, len(partners))
	var calls sync.WaitGroup
	for i, p := range partners {
		calls.Go(func() { lists[i] = s.listOn(ctx, p) })
	}
	calls.Wait()
	return append(all, slices.Concat(lists...)...)
}

func (s *Service) listOn(ctx context.Context, p Partner) (out []Status) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	var list []successor.Status
	header := successor.Status{Item: "agent", State: unknown, Found: p.Agent, Needed: "that the successor's agent answers"}
	if !p.Reporting || s.cluster.Call(ctx, p.Agent, callList, nil, &list) != nil {
		for _, header.Name = range p.Successors {
			out = append(out, Status{header, p.Agent})
		}
	}
	for _, i := range list {
		if i.Name != header.Name {
			header.Name, header.State, header.OK, header.CheckedAt = i.Name, i.State, true, time.Now().UTC()
			out = append(out, Status{header, p.Agent})
		}
		out = append(out, Status{i, p.Agent})
	}
	return out
}

// Find returns the state and the agent of a successor on any host. State is empty if there is none.
func (s *Service) Find(ctx context.Context, name string) (found Status) {
	for _, i := range s.All(ctx) {
		if i.Name == name && (found.State == "" || found.State == successor.Primary) { // a former primary keeps its record
			found = i
		}
	}
	return found
}

// limitUnattended protects the primary's disk while a standby's agent does not report, and after a promotion.
func (s *Service) limitUnattended(ctx context.Context) {
	for range pace.Ticks(ctx, time.Minute) {
		names := s.Names()
		for _, p := range s.partners() {
			if !p.Reporting {
				names = append(names, p.Successors...)
			}
		}
		if len(names) > 0 {
			s.log.Debug("checked the slots of disconnected standbys", "error", s.LimitUnattended(ctx, names))
		}
	}
}

// SwitchRequest is a SWITCH OVER statement.
type SwitchRequest struct {
	Name   string
	Params map[string]string
}

// PlannedSwitch is the plan of a switchover, with the name that the old primary gets as a standby.
type PlannedSwitch struct {
	Plan    switchover.Plan
	Standby string
}

// PlanSwitchOn plans a switchover that an agent will execute; "" means this agent.
func (s *Service) PlanSwitchOn(ctx context.Context, agent string, r SwitchRequest) (p PlannedSwitch, err error) {
	if agent == "" {
		return s.planSwitch(ctx, r)
	}
	err = s.cluster.Call(ctx, agent, callPlanSwitch, r, &p)
	return p, err
}

func (s *Service) planSwitch(ctx context.Context, r SwitchRequest) (PlannedSwitch, error) {
	plan, err := s.Switcher.Plan(ctx, r.Name, r.Params)
	return PlannedSwitch{plan, s.StandbyName(r.Name)}, err
}
