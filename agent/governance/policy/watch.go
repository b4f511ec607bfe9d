package policy

import (
	"context"
	"slices"
	"time"

	"foreshadow/agent/governance/policy/condition"
)

const (
	patience = time.Minute     // with one judgement
	punctual = 2 * time.Minute // by which a run of a schedule may be late
)

// look judges the condition of a policy when it is time.
func (r *Runner) look(ctx context.Context, k known, now time.Time) {
	r.mu.Lock()
	next := k.nextLook(r.o.Look)
	r.mu.Unlock()
	if k.def.When == nil || now.Before(next) {
		return
	}
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	f, err := r.o.Evaluate(limited, k.Policy, k.def)
	if ctx.Err() != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k.checked = now
	if err != nil {
		r.alarm(k, err, now)
		return
	}
	r.judge(k, f, now)
}

// nextLook is sooner while something is wrong: after a start the forecasts may only be on their way.
func (p *progress) nextLook(usual time.Duration) time.Time {
	if p.trouble != nil {
		usual = min(usual, time.Minute)
	}
	return p.checked.Add(usual)
}

// alarm tells people once that a condition cannot be judged, if that lasts.
func (r *Runner) alarm(k known, err error, now time.Time) {
	if k.trouble == nil {
		k.since = now
	}
	k.trouble = err
	if !k.Alarmed && now.Sub(k.since) >= r.o.Look {
		k.Alarmed = true
		r.save()
		r.tell(k.def.Name, "cannot act", reason(err), k.show())
	}
}

// spacing is how far the looks that count for a run lie apart: the thirtieth part of the time that the condition looks
// ahead, and a day at most. So a whim of one day's forecasts builds nothing, and a condition on the next hours is in time.
func (r *Runner) spacing(d Definition) time.Duration { return min(r.o.Hold, d.When.Within/30) }

// judge follows what is found of a condition. Each look may warn; those that count may ask for a run.
func (r *Runner) judge(k known, f condition.Finding, now time.Time) {
	before := k.record
	k.trouble, k.Alarmed, k.finding = nil, false, f
	early := condition.Holding{Fired: k.Warned} // the early date is in sight, and is over, by the same rule
	early.Next(*k.def.When, condition.Finding{At: f.At, Median: f.Early})
	k.Warned = early.Fired || early.Runs > 0
	k.Failing = k.Failing && k.Warned // what a failed run was for may be over
	if now.Sub(k.Counted) >= r.spacing(k.def) {
		k.Counted = now
		if k.Holding.Next(*k.def.When, f) {
			k.Fires = now
		} else if !k.Holding.Fired {
			k.Fires = time.Time{}
		}
	}
	if k.record != before {
		r.save()
	}
	if before.Alarmed {
		r.tell(k.def.Name, "can act again", found(f), k.show())
	}
	switch {
	case k.Warned && !before.Warned:
		r.tell(k.def.Name, "warns: "+k.def.When.String(), found(f), k.def.Do)
	case before.Warned && !k.Warned:
		r.tell(k.def.Name, "warns no longer", found(f), k.show())
	}
}

// start begins the run of a policy that is due.
func (r *Runner) start(ctx context.Context, k known, now time.Time) {
	cause, due := "", time.Time{}
	if k.def.When == nil {
		cause, due = r.scheduled(k, now)
	} else if r.wanted(k, now) {
		cause = ByCondition
	}
	r.mu.Lock()
	why, again, waits := found(k.finding), k.Failing, cause == "" || r.obstacle(k) != ""
	r.mu.Unlock()
	if waits {
		return
	}
	run, ok := r.begin(k, cause, due, now)
	if !ok {
		return
	}
	if cause == ByCondition && !again && !notifies(k.def.Do) {
		r.tell(k.def.Name, "acts: "+k.def.When.String(), why, run.show())
	}
	r.act(ctx, k, run)
}

// obstacle says why a run that is due cannot begin yet; "" if it can.
func (r *Runner) obstacle(k known) string {
	if why := r.frozen(k.def.Action); why != "" {
		return why
	}
	for _, in := range r.o.Instances() {
		if in.Exists && slices.ContainsFunc(r.runs, func(run Run) bool {
			return run.Request == in.Request && run.Statement == k.def.Do // of any policy: it gives the name
		}) {
			return "the next run needs the name of instance " + in.Name + ", which an earlier one has made"
		}
	}
	return ""
}

// due says whether a policy has to run, as far as its schedule or the pause of its condition tell.
func (r *Runner) due(k known, now time.Time) bool {
	if k.def.When == nil {
		return !k.schedule.Next(k.Seen).After(now)
	}
	return !k.Fires.IsZero() && !now.Before(r.pausedUntil(k))
}

// wanted says whether a condition asks for a run, and holds still when the pause after the one before is over. What was
// found before the agent was away, or the policy paused, proves nothing.
func (r *Runner) wanted(k known, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	holds := k.Holding.Runs > 0 && !k.checked.IsZero() && k.trouble == nil && k.def.When.Holds(k.finding)
	return r.due(k, now) && holds && r.open(k.def.Name) == nil
}

// pausedUntil is when the pause after the last run is over. One that could not even begin needs none.
func (r *Runner) pausedUntil(k known) (t time.Time) {
	for _, run := range r.runs {
		if run.Policy == k.def.Name && run.Made >= k.First && run.Cause == ByCondition &&
			(run.Outcome != Failed || run.Request != 0) {
			t = run.At.Add(time.Duration(k.def.PauseSeconds) * time.Second)
		}
	}
	return t
}

// scheduled says for which time of its schedule a policy has to run now, and why. Of several that have passed the last
// one stands for all.
func (r *Runner) scheduled(k known, now time.Time) (cause string, due time.Time) {
	r.mu.Lock()
	seen := k.Seen
	r.mu.Unlock()
	for t := k.schedule.Next(seen); !t.IsZero() && !t.After(now); t = k.schedule.Next(t) {
		due = t
	}
	switch {
	case due.IsZero():
		return "", due
	case now.Sub(due) > punctual:
		return Missed, due
	}
	return BySchedule, due
}
