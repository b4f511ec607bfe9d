package judge

import (
	"slices"
	"time"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/release/facts"
)

// listedChecks is the number of checks that a pass names one by one.
const listedChecks = 3

// completedChecks describes what a test has checked, apart from the statements.
func (j *judgment) completedChecks() (checks rehearsal.Notes) {
	locked := map[uint32]bool{}
	for _, r := range j.Contention.Requests {
		locked[r.OID] = true
	}

	var onRows, onWrites int
	var from time.Time
	for _, c := range j.Constraints {
		if c.Today.State >= Satisfied {
			onRows++
		}
		if c.Recent.State >= Satisfied {
			onWrites++
		}
		if c.Recent.From.After(from) {
			from = c.Recent.From
		}
	}
	compared := slices.DeleteFunc(slices.Clone(j.Changed), func(t TableChange) bool { return t.Rows == 0 || t.Err != nil })

	checks.AddIf(len(locked) > 0, "the locks on %s", count(len(locked), "table"))
	checks.AddIf(onRows > 0, "%s on today's rows", count(onRows, "constraint"))
	checks.AddIf(onWrites > 0 && !from.IsZero(), "%s on the writes since %s", count(onWrites, "constraint"), formatTime(from))
	checks.AddIf(len(compared) > 0, "%s for lost data", count(len(compared), "table"))
	return checks
}

// uncheckedSentence follows a pass, and names the checks that applied but could not run.
func (j *judgment) uncheckedSentence() string {
	var unchecked rehearsal.Notes
	for _, c := range j.Constraints {
		today := c.Today
		recent := c.Recent.Outcome
		if today.State == Unchecked && today == recent {
			unchecked = append(unchecked, c.String()+" on today's rows and recent writes, because "+today.Reason)
			continue
		}
		unchecked.AddIf(today.State == Unchecked, "%s on today's rows, because %s", c, today.Reason)
		unchecked.AddIf(recent.State == Unchecked, "%s on recent writes, because %s", c, recent.Reason)
	}
	unchecked = append(unchecked, j.unchecked...)
	for _, o := range j.Schema.Added { // calls show only its errors and its work, and only for the replayed values
		isWritten := slices.ContainsFunc(j.Queries, func(q facts.Query) bool { return q.Written[o.RelationName] })
		note := "what a new trigger on " + o.RelationName + " stores, and its effect on rare values"
		unchecked.AddIf(o.Kind == "trigger" && isWritten && !slices.Contains(unchecked, note), "%s", note)
	}

	if len(unchecked) == 0 {
		return ""
	}

	listed := slices.Clone(unchecked[:min(len(unchecked), listedChecks)])
	for _, check := range unchecked[len(listed):] {
		j.addDetail("not checked: %s", check)
	}
	listed.AddIf(len(unchecked) > listedChecks, "%d more, which are listed below", len(unchecked)-listedChecks)
	return " Not checked: " + listed.String() + "."
}

func count(n int, noun string) string { return rehearsal.Count(n, noun) }
