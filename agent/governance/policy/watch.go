package policy

import (
	"context"
	"slices"
	"time"

	"foreshadow/agent/governance/policy/condition"
)

const (
	evalTimeout = time.Minute     // timeout of one evaluation
	maxDelay    = 2 * time.Minute // a later scheduled run counts as missed
)

// evaluate evaluates a policy's condition if an evaluation is due.
func (r *Runner) evaluate(ctx context.Context, k activePolicy, now time.Time) {
	r.mu.Lock()
	next := k.nextEvaluation(r.o.Look)
	r.mu.Unlock()
	if k.def.When == nil || now.Before(next) {
		return
	}
	limited, cancel := context.WithTimeout(ctx, evalTimeout)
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
	r.applyFinding(k, f, now)
}

// nextEvaluation returns the time of the next evaluation. It is sooner after an error, because forecasts may not be ready yet
// after startup.
func (p *progress) nextEvaluation(usual time.Duration) time.Time {
	if p.evalErr != nil {
		usual = min(usual, time.Minute)
	}
	return p.checked.Add(usual)
}

// alarm sends one notice if evaluation keeps failing.
func (r *Runner) alarm(k activePolicy, err error, now time.Time) {
	if k.evalErr == nil {
		k.since = now
	}
	k.evalErr = err
	if !k.Alarmed && now.Sub(k.since) >= r.o.Look {
		k.Alarmed = true
		r.journal.save()
		r.sendNotice(k.def.Name, "cannot act", reason(err), k.show())
	}
}

// spacing returns the interval between evaluations that count toward firing: 1/30 of the horizon, and at most
// Options.Hold. A single day's outlier thus triggers nothing, while a short horizon still fires in time.
func (r *Runner) spacing(d Definition) time.Duration { return min(r.o.Hold, d.When.Within/30) }

// applyFinding applies a finding. Any evaluation can raise a warning, but only counted ones can trigger a run.
func (r *Runner) applyFinding(k activePolicy, f condition.Finding, now time.Time) {
	before := k.record
	k.evalErr, k.Alarmed, k.finding = nil, false, f
	early := condition.Debouncer{Fired: k.Warned} // the warning applies the same hysteresis to the early date
	early.Next(*k.def.When, condition.Finding{At: f.At, Median: f.Early})
	k.Warned = early.Fired || early.Runs > 0
	k.Failing = k.Failing && k.Warned // the reason for the failed run may be gone
	if now.Sub(k.Counted) >= r.spacing(k.def) {
		k.Counted = now
		if k.Holding.Next(*k.def.When, f) {
			k.Fires = now
		} else if !k.Holding.Fired {
			k.Fires = time.Time{}
		}
	}

	if k.record != before {
		r.journal.save()
	}
	if before.Alarmed {
		r.sendNotice(k.def.Name, "can act again", describe(f), k.show())
	}
	switch {
	case k.Warned && !before.Warned:
		r.sendNotice(k.def.Name, "warns: "+k.def.When.String(), describe(f), k.def.Do)
	case before.Warned && !k.Warned:
		r.sendNotice(k.def.Name, "warns no longer", describe(f), k.show())
	}
}

// start starts a policy's run if one is due.
func (r *Runner) start(ctx context.Context, k activePolicy, now time.Time) {
	r.mu.Lock()
	cause, due := "", time.Time{}
	if k.def.When == nil {
		cause, due = k.scheduled(now)
	} else if r.wanted(k, now) {
		cause = ByCondition
	}
	why, again, waits := describe(k.finding), k.Failing, cause == "" || r.obstacle(k) != ""
	r.mu.Unlock()
	if waits {
		return
	}
	run, ok := r.begin(k, cause, due, now)
	if !ok {
		return
	}
	if cause == ByCondition && !again && !notifies(k.def.Do) {
		r.sendNotice(k.def.Name, "acts: "+k.def.When.String(), why, run.show())
	}
	r.act(ctx, k, run)
}

// obstacle returns why a due run cannot start yet, or "".
func (r *Runner) obstacle(k activePolicy) string {
	if why := r.frozen(k.def.Action); why != "" {
		return why
	}
	for _, in := range r.o.Instances() {
		if in.Exists && !k.def.Replaces(in) && slices.ContainsFunc(r.journal.runs, func(run Run) bool {
			return run.Request == in.Request && run.Statement == k.def.Do // any policy with this statement uses the same name
		}) {
			return "the next run needs the name of instance " + in.Name + ", which an earlier one has made"
		}
	}
	return ""
}

// due reports whether the schedule, or a fired condition past its cooldown, calls for a run.
func (r *Runner) due(k activePolicy, now time.Time) bool {
	if k.def.When == nil {
		return !k.schedule.Next(k.Seen).After(now)
	}
	return !k.Fires.IsZero() && !now.Before(r.journal.pausedUntil(k))
}

// wanted reports whether a condition has fired and still holds after the cooldown. Findings from before a restart or a
// pause do not count.
func (r *Runner) wanted(k activePolicy, now time.Time) bool {
	holds := k.Holding.Runs > 0 && !k.checked.IsZero() && k.evalErr == nil && k.def.When.Holds(k.finding)
	return r.due(k, now) && holds && r.journal.open(k.def.Name) == nil
}

// pausedUntil returns the end of the cooldown after the last run. A run that failed without creating a request has no
// cooldown.
func (j *journal) pausedUntil(k activePolicy) (t time.Time) {
	for _, run := range j.runs {
		if run.Policy == k.def.Name && run.Made >= k.First && run.Cause == ByCondition &&
			(run.Outcome != Failed || run.Request != 0) {
			t = run.At.Add(time.Duration(k.def.PauseSeconds) * time.Second)
		}
	}
	return t
}

// scheduled returns the cause and due time of the scheduled run to start now. Several missed times result in one run,
// for the latest.
func (k activePolicy) scheduled(now time.Time) (cause string, due time.Time) {
	for t := k.schedule.Next(k.Seen); !t.IsZero() && !t.After(now); t = k.schedule.Next(t) {
		due = t
	}
	switch {
	case due.IsZero():
		return "", due
	case now.Sub(due) > maxDelay:
		return Missed, due
	}
	return BySchedule, due
}
