package policy

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"foreshadow/agent/governance/policy/condition"
)

// States of a policy. Failed is also a state: the last run failed, or the condition cannot be evaluated.
const (
	Watching = "watching"
	Warned   = "warned"  // the early date is within the horizon
	Fired    = "fired"   // has acted, and the date has not receded since
	Waiting  = "waiting" // for a cooldown, a freeze, an instance or an approval
	Paused   = "paused"
	NoData   = "no data"
	Ended    = "ended"
)

// Status is a row of foreshadow.policies. Message explains why the policy is not acting now.
type Status struct {
	Name, Source, Agent, State       string
	Condition                        string // "" for a schedule
	Schedule, TimeZone               string // "" for a condition
	Action                           string
	Value                            string
	Early, Median, CheckedAt, NextAt time.Time // zero if unknown or not forecast
	Holds                            int
	Runs                             int64
	EndsAt                           time.Time
	Request                          uint64
	Message                          string
}

// Status returns this agent's policies, ordered by name.
func (r *Runner) Status() (out []Status) {
	for _, k := range r.policies() {
		out = append(out, r.status(k, time.Now()))
	}
	return out
}

func (r *Runner) status(k activePolicy, now time.Time) Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	d := k.def
	s := Status{Name: k.Request.Target.Name, Source: k.Request.Target.Source, Agent: r.o.Agent, Schedule: d.Every,
		TimeZone: d.TimeZone, Action: d.Do, Runs: int64(r.journal.used(k)), EndsAt: d.Ends, Request: k.Request.ID}
	if d.When != nil {
		f := k.finding
		s.Condition, s.Holds, s.Value, s.Early, s.Median = d.When.String(), k.Holding.Runs, f.Value, f.Early, f.Median
		s.CheckedAt = k.checked
	}
	s.State, s.Message = r.state(k, now)
	if s.State != Ended && s.State != Paused && k.err == nil {
		s.NextAt = r.next(k, now)
	}
	return s
}

// next returns the next scheduled run or evaluation.
func (r *Runner) next(k activePolicy, now time.Time) time.Time {
	if k.def.When != nil {
		if t := k.nextEvaluation(r.o.Look); t.After(now) {
			return t
		}
		return now
	}
	return k.schedule.Next(now)
}

// state returns a policy's state and why it is not acting. Reasons that block all runs take precedence.
func (r *Runner) state(k activePolicy, now time.Time) (state, why string) {
	if k.err != nil {
		return Failed, "this agent cannot read it: " + k.err.Error()
	}
	if !r.current {
		return Waiting, "waiting to catch up with the decisions of the other agents"
	}
	if k.Paused {
		return Paused, "paused by " + k.PausedBy + withColon(k.Reason)
	}

	if run := r.journal.open(k.def.Name); run != nil {
		if run.Outcome == Requested {
			return Waiting, fmt.Sprintf("request %d waits for both accounts: %s", run.Request, run.Detail)
		}
		if run.Request == 0 && !r.busy[run.ID] {
			return Waiting, fmt.Sprintf("run %d resumes when the other agents are reachable", run.ID)
		}
		return Fired, fmt.Sprintf("run %d is at work", run.ID)
	}

	if why := r.journal.endReason(k, now); why != "" {
		return Ended, why
	}
	if r.due(k, now) {
		if why := r.obstacle(k); why != "" {
			return Waiting, why
		}
	}

	switch last := r.journal.last(k); {
	case errors.Is(k.evalErr, condition.ErrNoData), errors.Is(k.evalErr, condition.ErrStale):
		return NoData, reason(k.evalErr)
	case k.evalErr != nil:
		return Failed, reason(k.evalErr)
	case k.writeErr != nil:
		return Failed, "its run could not be stored: " + k.writeErr.Error()
	case k.Failing && last != nil:
		return Failed, fmt.Sprintf("run %d failed%s", last.ID, withColon(last.Detail))
	case k.def.When == nil:
		return Watching, "it waits for its schedule" + withColon(k.asks())
	}
	return r.watching(k, now)
}

// watching returns the state of a condition that can be evaluated.
func (r *Runner) watching(k activePolicy, now time.Time) (state, why string) {
	state, within := Watching, k.def.When.Within
	if k.Warned {
		state = Warned
	}
	switch ahead := k.finding.Median.Sub(k.finding.At); {
	case k.checked.IsZero():
		why = "its condition has not been evaluated yet"
	case !k.Fires.IsZero() && now.Before(r.journal.pausedUntil(k)):
		return Waiting, "it acts when the pause after its last run is over, on " + formatTime(r.journal.pausedUntil(k))
	case k.Holding.Fired:
		return Fired, "it has acted, and acts again only after the date was well beyond " + span(within)
	case k.Holding.Runs > 0:
		next := k.Counted.Add(r.spacing(k.def))
		why = fmt.Sprintf("its condition has held %d times in a row, and must %d times; the next that counts is from %s",
			k.Holding.Runs, condition.RunsToHold, formatTime(next))
	case k.finding.Median.IsZero():
		why = "the date is not in sight"
	case ahead > within:
		why = "the date is more than " + span(within) + " ahead"
	default:
		why = "the date has only just come within " + span(within)
	}
	return state, why + withColon(k.asks())
}

// asks returns why the next run will need manual approval, or "".
func (k activePolicy) asks() string {
	if k.def.Action == "" {
		return ""
	}
	return cmp.Or(k.Waits, k.def.Asks)
}

// last returns a policy's latest run that was not skipped.
func (j *journal) last(k activePolicy) *Run {
	for i := len(j.runs) - 1; i >= 0; i-- {
		if run := &j.runs[i]; run.Policy == k.def.Name && run.Outcome != Skipped {
			return run
		}
	}
	return nil
}
