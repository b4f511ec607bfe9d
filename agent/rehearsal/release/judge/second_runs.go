package judge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/postgres/inventory"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/sql/lexer"
)

// SecondRuns says what happens if a deployment is interrupted, and its tool is run again.
type SecondRuns struct {
	Possible  int  // the number of stops after which a second run would repeat or lack something
	LacksRows bool // the large tables were empty in these runs
	Tried     []SecondRun
	Obstacle  error // has kept the test from trying the others
}

// SecondRun is the outcome of a run that follows one stop.
type SecondRun struct {
	Next     string // the first statement that the interrupted run has not completed
	IsInside bool   // that statement had begun to commit its work
	Repairs  []string

	Failed      string // the statement that has raised Err
	Err         error
	Differences []string // from the result of an uninterrupted run
}

// secondRunCheck warns of a migration that needs manual repair after an interruption. It never prevents a pass.
type secondRunCheck struct {
	*MigrationFacts
	SecondRuns
}

func newSecondRunCheck(s *supply) checker { return secondRunCheck{s.migration(), s.secondRuns()} }

func (ch secondRunCheck) run() outcome {
	var found findings
	if len(ch.Tried) == 0 {
		found = ch.foreseeInvalidIndexes()
	}

	// Once a statement cannot be repeated, it fails after every later stop too.
	isReported := map[string]bool{}
	for _, run := range ch.Tried {
		key := fmt.Sprint(run.Failed, run.Differences, run.Repairs)
		if problem := run.describeProblem(); problem != "" && !isReported[key] {
			isReported[key] = true
			found.note(report.NoteWarning, "%s, a second run %s; %s", run.describeStop(), problem, run.describeRepair())
		}
	}

	switch untried := ch.Possible - len(ch.Tried); {
	case ch.Obstacle != nil:
		found.note(report.NoteNotChecked, "a second run after %s: %s", count(untried, "possible interruption"), describeError(ch.Obstacle))
	case untried > 0 && !ch.Uncommitted:
		found.note(report.NoteNotChecked, "a second run after %d of %d possible interruptions; second_runs = all tries each",
			untried, ch.Possible)
	case len(found) == 0 && ch.Possible == 0:
		return doesNotApply("no second run was tried that would repeat a committed statement")
	case len(found) == 0:
		found.remark("a second run reaches the same result after each possible interruption (%d)", ch.Possible)
	}
	if ch.LacksRows && len(ch.Tried) > 0 {
		found.remark("the large tables were empty in the second runs, because the migration fails on a part of their rows")
	}
	return examined(found)
}

func (r SecondRun) leavesIndex() bool {
	return slices.ContainsFunc(r.Repairs, func(sql string) bool { return strings.HasPrefix(sql, "DROP INDEX") })
}

func (r SecondRun) describeStop() string {
	switch {
	case r.leavesIndex():
		return "if the deployment stops inside " + report.OneLine(r.Next) + ", which leaves an invalid index"
	case r.IsInside:
		return "if the deployment stops inside " + report.OneLine(r.Next)
	}
	return "if the deployment stops before " + report.OneLine(r.Next)
}

// describeProblem continues "a second run", or returns "".
func (r SecondRun) describeProblem() string {
	const listed = 3
	switch more := len(r.Differences) - listed; {
	case errors.Is(r.Err, context.DeadlineExceeded):
		return "does not finish " + report.OneLine(r.Failed)
	case r.Err != nil && r.Failed == r.Next:
		return "fails there: " + describeError(r.Err)
	case r.Err != nil:
		return "fails at " + report.CauseAt(r.Failed, describeError(r.Err))
	case more > 0:
		return fmt.Sprintf("succeeds with a wrong result in %s and %d more", strings.Join(r.Differences[:listed], ", "), more)
	case len(r.Differences) > 0:
		return "succeeds with a wrong result in " + strings.Join(r.Differences, ", ")
	}
	return ""
}

func (r SecondRun) describeRepair() string {
	const byHand = "run the remaining statements by hand and record the migration as applied, or now make each statement " +
		"repeatable or a separate migration"

	repairs := strings.Join(r.Repairs, " and ")
	isOther := func(name string) bool { return !strings.HasPrefix(name, "index ") }
	concernsOnlyIndex := r.Failed == r.Next || r.Err == nil && !slices.ContainsFunc(r.Differences, isOther)
	switch {
	case r.leavesIndex() && concernsOnlyIndex:
		return "before the second run, run " + repairs
	case repairs != "":
		return "run " + repairs + ", and then " + byHand
	}
	return byHand
}

// foreseeInvalidIndexes gives the repair for the indexes that a second run could not complete, if none was tried. An
// interrupted concurrent build leaves an invalid index, unless an earlier step drops it.
func (ch secondRunCheck) foreseeInvalidIndexes() (found findings) {
	const listed = 3
	for _, e := range ch.Entries {
		if e.Before != nil || !e.After.Is(inventory.Index) || len(found) == listed {
			continue
		}
		isBuild := func(s Step) bool {
			return s.Facts.Names[e.After.Name] && s.Facts.Names["concurrently"] && s.Facts.Names["create"]
		}
		build := slices.IndexFunc(ch.Steps, isBuild)
		if build < 0 || slices.ContainsFunc(ch.Steps[:build], func(s Step) bool { return dropsIndex(s, e.After.Name) }) {
			continue
		}

		outcome := "fail on it"
		if ch.Steps[build].Facts.Names["exists"] {
			outcome = "skip it"
		}
		found.remark("if its build is interrupted, %s remains invalid, and a second run would %s; first run DROP INDEX "+
			"CONCURRENTLY IF EXISTS %s", e.After, outcome, e.After.Identity)
	}
	return found
}

// dropsIndex also accepts code that does so only under a condition.
func dropsIndex(s Step, name string) bool {
	return s.Facts.Names[name] && slices.ContainsFunc(s.Facts.Statements, func(statement facts.Statement) bool {
		return strings.HasPrefix(lexer.Outline(statement.SQL), "drop index ")
	})
}
