// Package judge decides whether a release, settings or upgrade test passes. Package release calls it with a Record of
// measurements. It uses no server, clock or context, so the same record always gets the same report.
package judge

import (
	"slices"
	"time"

	"foreshadow/agent/rehearsal/report"
)

const (
	minJudgedShare   = 0.95    // of the primary's time, for a pass
	listedStatements = 10      // failed statements, and unjudged ones, that are also listed as steps
	notableDisk      = 1 << 20 // the remarks leave out a need of fewer bytes
)

// Limits holds the user's limits for a pass.
type Limits struct {
	MaxBlock time.Duration // for which a migration may block the load
}

// Result is the verdict on a record, with its explanation.
type Result struct {
	report.Report // without the fields that identify the test

	// UnsafeStatement is a blocking statement for which the advice would be more specific with LockFacts.Safer.
	UnsafeStatement string

	// Blocks is set if the migration blocks the application, or may do so on complete tables.
	Blocks bool
}

// judgment is a record with what several checks derive from it.
type judgment struct {
	Record
	Limits

	footprint     footprint
	usage         *usage
	blocking      *blocking
	ownWrites     *ownWrites
	replay        *replay
	behavior      *behavior
	newStatements judgedNewStatements
	rollback      judgedRollback
	accessAdvice  string
}

func newJudgment(record Record, limits Limits) *judgment {
	j := &judgment{Record: record, Limits: limits}
	r := &j.Record
	j.footprint = r.footprint()
	j.usage = newUsage(r)
	j.blocking = newBlocking(j)
	j.ownWrites = r.ownWrites()
	j.replay = newReplay(r, j.usage)
	j.behavior = newBehavior(r, j.replay)
	j.newStatements = judgedNewStatements{r.NewStatements, r.newStatementJudge().judgeNewStatements(r.NewStatements)}
	j.accessAdvice = r.adviseOnAccess()
	return j
}

// Decide judges a record, which it does not modify.
func Decide(record Record, limits Limits) Result { return decide(record, limits, checks) }

func decide(record Record, limits Limits, checks []check) Result {
	j := newJudgment(record, limits)
	j.rollback = judgeRollback(record, limits, checks)
	var outcomes []outcome
	for _, c := range checks {
		o := j.runCheck(c)
		j.offerAcceptance(c, o)
		o.settle(c, j.Dismissed)
		outcomes = append(outcomes, o)
	}

	result := writeReport(j, j.questionResults(outcomes))
	isApplied := j.Kind.IsMigration() && !j.IsAbortedByError()
	mayBlockAtFullSize := isApplied && len(j.blocking.judgeLocksAtFullSize(j.footprint.differences, blocks{})) > 0
	result.Blocks = mayBlockAtFullSize || slices.ContainsFunc(result.Findings, func(f report.Finding) bool { return f.Blocks })
	return result
}

// WorkOfSteps returns how long each step can take on complete tables, without its waits for locks.
func WorkOfSteps(record Record, limits Limits) (durations []time.Duration) {
	j := newJudgment(record, limits)
	for i, growth := range j.blocking.scalings(j.footprint.differences) {
		work := j.Steps[i].Duration - j.Steps[i].Waited
		if growth.table.LacksRows() || growth.isEnlarged() {
			work += growth.extraTime(work, 0).high
		}
		durations = append(durations, time.Duration(work*float64(time.Millisecond)))
	}
	return durations
}
