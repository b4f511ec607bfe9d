package judge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/rehearsal/load"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast/series"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

const (
	maxVictims      = 0.25        // expected per deployment; a probability of 22%
	deadlockTimeout = time.Second // PostgreSQL's default

	actionDeadlock = "Change each table in a separate transaction, or begin with LOCK TABLE in the application's order."
)

// inversion describes the application's transactions that write to tables in another order than one transaction of the
// migration locks them.
type inversion struct {
	first, later LockRequest // as met by the most frequent of them
	victims      float64     // the expected number that start between the two requests, or are running at the first
	running      float64     // the latter part, which a faster migration does not reduce
}

func (i inversion) window() time.Duration {
	return time.Duration((i.later.At - i.first.At) * float64(time.Second))
}

// verdict compares the victims on an idle host with the limit. The test is assumed to have prolonged the window by the same
// factor as the first lock.
func (i inversion) verdict(holds []LockHold) string {
	if i.victims < maxVictims {
		return report.Pass
	}
	if i.running >= maxVictims {
		return report.Fail
	}
	h := cmp.Or(strongestHold(holds, i.first.OID), LockHold{Held: i.window()})
	return h.verdict(time.Duration(float64(h.Held) * (maxVictims - i.running) / (i.victims - i.running)))
}

// deadlockCheck objects to deadlocks in the test, and to those that the primary's transactions make likely.
type deadlockCheck struct {
	*MigrationFacts
	*LockFacts
	*LoadFacts
	Limits
	Contention Contention
}

func newDeadlockCheck(s *supply) checker {
	return deadlockCheck{s.migration(), s.locks(), s.loadBefore(), s.limits(), s.contention()}
}

func (ch deadlockCheck) run() outcome {
	var found findings
	blockedCalls := slices.ContainsFunc(ch.Steps, func(s Step) bool { return s.Blocked > 0 })
	hasNewDeadlock := blockedCalls && HasDeadlock(ch.Runs[MigrationRun]) && !HasDeadlock(ch.Runs[BaselineRun])
	if hasNewDeadlock {
		// On a starved host, the migration holds its locks for longer, and so meets more transactions.
		verdict := report.Fail
		if slices.ContainsFunc(ch.Holds, func(h LockHold) bool { return h.Delayed > max(h.Held/2, ch.MaxBlock) }) {
			verdict = report.Unknown
		}
		found.add(objection(verdict, "the migration deadlocks with the application",
			"calls failed with \"deadlock detected\" (SQLSTATE 40P01) while it held its locks", actionDeadlock))
	}

	return examined(slices.Concat(found, ch.judgeWriteOrder(), ch.judgeReadOrder()))
}

func (ch deadlockCheck) judgeWriteOrder() (found findings) {
	worst := ch.Contention.worstInversion()
	if worst.victims == 0 {
		return found
	}
	window := worst.window()
	cause := fmt.Sprintf("one transaction locks %s and, %s later, %s, which the application writes in the opposite order",
		worst.first.Table, units.Duration(window), worst.later.Table)

	verdict := worst.verdict(ch.Holds)
	switch {
	case verdict == report.Pass && HasDeadlock(ch.Runs[MigrationRun]): // the test has met one, however unlikely
	case verdict == report.Pass:
		found.remark("%s; a deadlock is unlikely, unless its transactions become slower or more frequent", cause)
	case worst.later.givesUpWithin(deadlockTimeout - window):
		found.remark("%s; the migration is likely to time out there, which prevents a deadlock", cause)
	default:
		found.add(objection(verdict, "the migration is likely to deadlock with the application",
			fmt.Sprintf("%s; %.1f of these transactions are expected to meet the migration", cause, worst.victims), actionDeadlock).
			at(worst.later.Step))
	}
	return found
}

// HasDeadlock reports whether a call of a run failed with a deadlock. The run may be nil.
func HasDeadlock(run *workload.Report) bool {
	return run != nil && slices.ContainsFunc(run.Statements, func(r workload.Result) bool { return r.Errors[sqlerr.DeadlockDetected] > 0 })
}

// worstInversion returns the inversion with the most victims, among all transactions of the migration and all periods.
func (c Contention) worstInversion() (worst inversion) {
	transactions := map[string]map[string]LockRequest{} // the first request for each table
	for _, r := range slices.Backward(c.Requests) {
		if transactions[r.Transaction] == nil {
			transactions[r.Transaction] = map[string]LockRequest{}
		}
		transactions[r.Transaction][r.Table] = r
	}

	for _, id := range slices.Sorted(maps.Keys(transactions)) {
		for _, period := range slices.Sorted(maps.Keys(c.Written)) {
			var total inversion
			for _, t := range slices.Backward(c.Written[period]) {
				first, later := findInversion(transactions[id], t.Writes)
				if first.At >= later.At {
					continue
				}
				rate := float64(t.Count) / period.Seconds()
				running := rate * c.writerDuration(later.Table, period).Seconds()
				total = inversion{first, later, total.victims + running + rate*(later.At-first.At), total.running + running}
			}
			if total.victims > worst.victims {
				worst = total
			}
		}
	}
	return worst
}

// writerDuration estimates for how long a transaction of the application holds a table that it has written.
func (c Contention) writerDuration(table string, period time.Duration) time.Duration {
	var writers float64
	for _, t := range c.Written[period] {
		if slices.ContainsFunc(t.Writes, func(write string) bool { return strings.HasSuffix(write, " "+table) }) {
			writers += float64(t.Count)
		}
	}
	return load.TransactionDuration(c.Ages[series.LockWriters.Of(table)], writers/period.Seconds())
}

// findInversion returns the earliest request for any written table, and the request for the table that is written first.
// A transaction that starts between them holds the latter table while it waits for the migration. One that starts
// afterward waits without holding a table that the migration needs.
func findInversion(requests map[string]LockRequest, writes []string) (first, later LockRequest) {
	for _, write := range slices.Backward(writes) {
		_, table, _ := strings.Cut(write, " ")
		if r, locked := requests[table]; locked {
			later = r
			if first.Table == "" || r.At < first.At {
				first = r
			}
		}
	}
	return first, later
}

// strongestHold returns the strongest lock on a table that polling has seen, if any.
func strongestHold(holds []LockHold, oid uint32) (strongest LockHold) {
	for _, h := range holds {
		isLonger := h.Mode == strongest.Mode && h.Held > strongest.Held
		isStronger := h.Mode > strongest.Mode || isLonger
		if h.OID == oid && isStronger {
			strongest = h
		}
	}
	return strongest
}
