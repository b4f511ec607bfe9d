package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/release/review"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/sql/lexer"
)

// check is a named rule. docs/migrations/verdicts.md has an entry for each.
type check struct {
	name  string
	phase string // of the lines of its findings in foreshadow.rehearsal_steps
	scope scope
	new   func(*supply) checker
}

// checker is a check with its facts, which it only reads.
type checker interface{ run() outcome }

// checks lists all checks. A harm takes precedence over a doubt, and otherwise the earlier check comes first. So what cannot
// be undone precedes what can, and what was observed precedes what is only possible.
var checks = []check{
	{"lost-data", "lost data", everyMigration, newLossCheck},
	{"error", "", everyChange, newErrorCheck},
	{"broken-trigger", "trigger", appliedMigration, newTriggerCheck},
	{"broken-statement", "", appliedChange, newStatementCheck},
	{"changed-behavior", "behavior", appliedMigration, newBehaviorCheck},
	{"broken-function", "function", appliedMigration, newFunctionCheck},
	{"application", "application", appliedMigration, newApplicationCheck},
	{longLock, "", everyMigration, newLockCheck},
	{"shared-row", "shared row", appliedMigration, newSharedRowCheck},
	{"side-effect", "side effect", appliedMigration, newSideEffectCheck},
	{"omitted-step", "omitted step", appliedMigration, newOmittedStepCheck},
	{"uncommitted", "commit", appliedMigration, newCommitCheck},
	{"command", "command", appliedMigration, newCommandCheck},
	{"server", "load", appliedChange, newServerCheck},
	{"constraint-on-rows", "captured rows", appliedMigration, newConstraintCheck},
	{"constraint-on-rows", "captured rows", appliedMigration, newUnvalidatedCheck},
	{"constraint-on-writes", "recent writes", appliedMigration, newRecentWritesCheck},
	{"incomplete-instance", phaseDifference, appliedMigration, newRemovedRowsCheck},
	{"changed-rows", "changed rows", appliedMigration, newChangedRowsCheck},
	{lockQueue, "lock queue", appliedMigration, newQueueCheck},
	{deadlock, "deadlock", appliedMigration, newDeadlockCheck},
	{review.LostPrivilege, "privileges", appliedMigration, newPrivilegeCheck},
	{review.PreparedStatement, "prepared statements", appliedMigration, newPreparedCheck},
	{unknownSize, "size", appliedMigration, newSizeCheck},
	{"missing-meanwhile", "missing object", appliedMigration, newGapCheck},
	{"interruption", "interruption", appliedMigration, newInterruptionCheck},
	{"index-missing-meanwhile", "missing index", appliedMigration, newIndexGapCheck},
	{"incomplete-instance", phaseDifference, appliedChange, newDifferenceCheck},
	{"unjudged-statement", "", appliedChange, newUnjudgedCheck},
	{review.RejectedWrite, "own rows", appliedMigration, newOwnWriteCheck},
	{review.RejectedWrite, "sequence", appliedMigration, newSequenceCheck},
	{review.RemovedName, "removed name", appliedMigration, newRemovedNameCheck},
	{review.DroppedIndex, "dropped index", appliedMigration, newDroppedIndexCheck},
	{review.NewDemand, "new demand", appliedMigration, newDemandCheck},
	{review.RowSecurity, "row security", appliedMigration, newRowSecurityCheck},
	{"unaccounted-change", "difference of the catalog", appliedMigration, newAccountingCheck},
	{"incomplete-instance", phaseDifference, appliedMigration, newEnvironmentCheck},
	{"slow-trigger", "trigger", appliedMigration, newSlowTriggerCheck},
	{"unread-standby", "standby", appliedMigration, newStandbyCheck},
	{rollback, "rollback", appliedMigration, newRollbackCheck},
	{report.SecondRunCheck, "", appliedMigration, newSecondRunCheck},
	{"statistics", "", everyTest, newStatisticsCheck},
	{"new-statement", "", everyTest, newQueryCheck},
}

// A migration can pass these checks by reaching the same result in other steps.
const (
	longLock    = "long-lock"
	lockQueue   = "lock-queue"
	deadlock    = "deadlock"
	unknownSize = "unknown-size"
)

const rollback = "rollback"

// outdatedInstance names the check that questions the results of all others; see questionResults.
const outdatedInstance = "outdated-instance"

// CheckNames returns the names that findings can have.
func CheckNames() []string {
	names := []string{outdatedInstance}
	for _, c := range checks {
		names = append(names, c.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// scope says for which records a check is made.
type scope int

const (
	everyTest        scope = iota
	everyChange            // also if an error has aborted the migration
	everyMigration         // likewise, but not for a change of the server
	appliedChange          // a migration that was not aborted, or a change of the server
	appliedMigration       // a migration that was not aborted
)

// outcome is the result of a check. The zero value means that it could not tell.
type outcome struct {
	report.Check
	findings findings
}

// examined is the outcome of a check that has examined all that it is about. It has held unless a finding prevents a pass.
func examined(found findings) outcome {
	return outcome{Check: report.Check{Outcome: report.Held}, findings: found}
}

// doesNotApply takes the fact that shows that there is nothing to check.
func doesNotApply(fact string) outcome {
	return outcome{Check: report.Check{Outcome: report.DoesNotApply, Reason: fact}}
}

func couldNotTell(reason, remedy string) outcome {
	return outcome{Check: report.Check{Outcome: report.CouldNotTell, Reason: reason, Remedy: remedy}}
}

// afterError is the outcome of a check that needs the whole migration.
func afterError() outcome {
	return couldNotTell("the migration has ended with an error", "Correct the error, and test again.")
}

// summaryUnmade is the summary of a finding about a check that could not be made.
const summaryUnmade = "a check could not be made"

// runCheck runs a check, unless it is out of scope or lacks an input.
func (j *judgment) runCheck(c check) outcome {
	onlyMigrations := c.scope == everyMigration || c.scope == appliedMigration
	onlyApplied := c.scope == appliedChange || c.scope == appliedMigration
	switch {
	case c.scope != everyTest && j.Kind == QueriesOnly:
		return doesNotApply("the test changes nothing")
	case onlyMigrations && j.Kind.ChangesServer():
		return doesNotApply("the change is not a migration")
	case onlyApplied && j.IsAbortedByError():
		return afterError()
	}

	s := &supply{from: j}
	checker := c.new(s)
	input, err := s.missing()
	switch {
	case err != nil:
		o := couldNotTell("could not "+string(input)+": "+describeError(err), remedies[obstacleOf(err)])
		o.findings.add(objection(report.Unknown, summaryUnmade, o.Reason, o.Remedy).unlisted())
		return o
	case input != "":
		return couldNotTell("the test has ended before it could "+string(input), "Correct the other findings, and test again.")
	}
	return checker.run()
}

// unacceptable lists the checks whose doubts mean that the migration was not tested as a whole.
var unacceptable = []string{"error", "command", "omitted-step", "uncommitted", "new-statement", "application"}

// offerAcceptance makes each doubt of a check that has run name the line that settles it. Unless the check has given an
// identifier, the line holds only for this text of the migration.
func (j *judgment) offerAcceptance(c check, o outcome) {
	if o.Outcome != report.Held || !j.Kind.IsMigration() || slices.Contains(unacceptable, c.name) {
		return
	}
	for i := range o.findings {
		f := &o.findings[i]
		namesAnswer := f.Dismissal == "" && strings.Contains(f.Next, dismiss.File) // such as prepared_statements = off
		if f.Verdict != report.Unknown || namesAnswer {
			continue
		}
		f.Dismissal = cmp.Or(f.Dismissal, dismiss.ID(c.name+": "+f.Summary+" after "+j.text()))
		if !strings.Contains(f.Next, f.Dismissal) {
			f.Next += fmt.Sprintf(" To accept this doubt, add %s to %s.", f.Dismissal, dismiss.File)
		}
	}
}

// text returns the changes of the migration, without what a tool records about them. It also leaves out SET lock_timeout, so that
// a dismissal remains valid when the author follows the advice to add that.
func (m *MigrationFacts) text() string {
	var text strings.Builder
	for _, s := range m.Steps {
		isBookkeeping := slices.ContainsFunc(s.Facts.Writes, func(w facts.Write) bool { return ledger.IsToolTable(w.Table) })
		onlySetsTimeout := s.Facts.LockTimeout != nil && strings.HasPrefix(lexer.Outline(s.Text), "set ")
		if isChange := m.Kind == Script || s.IsChange; isChange && !isBookkeeping && !onlySetsTimeout && !s.IsRetry {
			text.WriteString(strings.Join(strings.Fields(s.Text), " ") + ";")
		}
	}
	return text.String()
}

// settle turns the dismissed findings into remarks, and lets the worst of the others decide the outcome.
func (o *outcome) settle(c check, dismissed []string) {
	o.Name = c.name
	for i := range o.findings {
		f := &o.findings[i]
		f.Check = c.name
		f.phase = c.phase
		f.Blocks = f.PreventsPass() && slices.Contains([]string{longLock, lockQueue, deadlock, unknownSize}, c.name)
		if f.PreventsPass() && slices.Contains(dismissed, f.Dismissal) {
			*f = objection("", "", f.Cause+"; this was dismissed", "")
		}
	}

	for _, f := range slices.Backward(o.findings) {
		switch {
		case f.Verdict == report.Fail:
			o.Check = report.Check{Name: c.name, Outcome: report.FoundHarm, Reason: f.Cause, Remedy: f.Next}
		case f.Verdict == report.Unknown && o.Outcome != report.FoundHarm:
			o.Check = report.Check{Name: c.name, Outcome: report.CouldNotTell, Reason: f.Cause, Remedy: f.Next}
		}
	}
	if o.Outcome == report.CouldNotTell {
		o.Reason = cmp.Or(o.Reason, "the check has returned no result")
	}
}
