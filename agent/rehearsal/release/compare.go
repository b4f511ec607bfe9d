package release

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/statement"
	"foreshadow/sql/units"
)

// A call is slower if it exceeds slowerBy times its earlier work or time by these margins. A backfill alone doubles the
// size of a table.
const (
	slowerBy      = 3
	workMargin    = 200 // buffers
	timeMargin    = 2 * time.Millisecond
	cpuMargin     = time.Millisecond
	rowsPerBuffer = 10 // reading this many rows counts as one buffer
)

const (
	adviceCompatible = "The running version of the application needs the old schema. Add what is new first, " +
		"deploy a version that no longer uses what is old, and remove that in a later release."
	adviceDefault = "Keep a default in the database, or allow NULL, until every running version supplies the column."
	adviceIndex   = "Keep the index, or first build a replacement with CREATE INDEX CONCURRENTLY."
	adviceAnalyze = "The plan has changed. End the migration with ANALYZE if it changes the type of a column, " +
		"which discards its statistics, or if it changes many rows."
)

// comparison holds the same calls of one statement before and after the change.
type comparison struct {
	before, after *workload.Probe // before is nil for a statement of the new version
	skipped       *workload.Skipped
	resultKnown   bool // the result is repeatable, and was compared
	resultChanged bool
}

// finding is the verdict on one statement.
type finding struct {
	verdict string
	problem string // continues a sentence about the statement; any login may see it
	detail  string // may name columns and constraints
	advice  string
	timed   bool // the verdict rests on the clock
	suspect bool // the change may have harmed the statement, so the test cannot pass
}

func (f finding) String() string { return strings.TrimSuffix(f.problem+": "+f.detail, ": ") }

// judgeStatement compares errors, result columns, results, work and time, in this order.
func (t *release) judgeStatement(c *comparison) finding {
	after := " after " + t.subject
	if c.skipped != nil {
		return finding{verdict: rehearsal.Unknown, problem: "was not run: " + c.skipped.Reason}
	}
	if f := c.newError(after); f.verdict != "" {
		return f
	}
	if c.before == nil {
		return finding{verdict: rehearsal.Pass}
	}
	if change := c.changedColumn(); change != "" {
		return finding{verdict: rehearsal.Fail, problem: "has other result columns" + after, detail: change,
			advice: adviceCompatible}
	}

	old, now := c.before.Result(), c.after.Result()
	catalogQuery := len(c.before.Locks) == 0 && aboutServer.MatchString(old.Text)
	moreCPU := c.takesLonger(cpuTime, cpuMargin)
	lostIndex := strings.Count(now.Plan, "Seq Scan") > strings.Count(old.Plan, "Seq Scan")
	switch {
	case c.resultChanged && !aboutServer.MatchString(old.Text):
		return finding{verdict: rehearsal.Fail, problem: "returns a different result" + after}
	case c.worksMore(), lostIndex && t.candidate.Sample: // a sample has the full plans, but few rows
		return c.describeWork(after)
	case old.Failed() == old.Calls:
		return finding{verdict: rehearsal.Unknown,
			problem: "fails before " + t.subject + " too (SQLSTATE " + errorCodes(old) + ")"}
	case !catalogQuery && (moreCPU || c.takesLonger(elapsedTime, timeMargin)):
		if t.saturated && !moreCPU {
			return finding{verdict: rehearsal.Unknown, problem: "has an unknown latency, because the host was saturated",
				timed: true, suspect: true}
		}
		return finding{verdict: rehearsal.Fail, problem: "is slower" + after, timed: true,
			detail: fmt.Sprintf("it takes %s instead of %s", units.Duration(now.P50), units.Duration(old.P50))}
	case now.Failed() == now.Calls:
		return finding{verdict: rehearsal.Unknown, problem: "did not complete" + after, suspect: true}
	case old.Rows >= old.Calls && now.Rows == 0:
		return finding{verdict: rehearsal.Unknown, problem: "finds no rows" + after, suspect: true}
	}
	return finding{verdict: rehearsal.Pass}
}

// newError returns a failure if a call has an error that the change has caused. Parameter values are guesses, so most
// calls of a new statement must fail.
func (c *comparison) newError(after string) finding {
	cause, failed := c.after.Rejected, 0
	for i, call := range c.after.Calls {
		if call.Err != nil && (c.before == nil || i < len(c.before.Calls) && isNewError(c.before.Calls[i], call)) {
			cause, failed = call.Err, failed+1
		}
	}
	if cause == nil || c.before == nil && failed > 0 && 2*failed <= len(c.after.Calls) {
		return finding{}
	}

	f := finding{verdict: rehearsal.Fail, problem: "fails" + after, detail: refusal(cause)}
	if failed > 0 {
		f.problem += fmt.Sprintf(", in %d of %d calls", failed, len(c.after.Calls))
	}
	switch {
	case cause.Code == foreignKeyViolation && strings.HasPrefix(strings.ToUpper(c.after.Text), "DELETE"):
		f.verdict, f.suspect = rehearsal.Unknown, true
		f.problem += ", unless the application first deletes the referencing rows"
	case cause.Code == checkViolation && failed < len(c.after.Calls) && setsGuessedValues(c.after.Text):
		f.verdict, f.suspect = rehearsal.Unknown, true
		f.problem += ", with values copied from other rows"
	case cause.Code == notNullViolation:
		f.advice = adviceDefault
	case c.before != nil:
		f.advice = adviceCompatible
	}
	return f
}

const (
	notNullViolation    = "23502"
	foreignKeyViolation = "23503"
	uniqueViolation     = "23505"
	checkViolation      = "23514"
)

// setsGuessedValues reports whether a statement updates a row with values that may not fit its other columns.
func setsGuessedValues(text string) bool {
	s, _ := statement.Parse(text)
	return slices.ContainsFunc(s.Parameters, func(p statement.Parameter) bool { return p.Place == statement.Set })
}

// isNewError also recognizes a new error in a call that violated a key before, because keys are checked last.
func isNewError(before, after workload.Outcome) bool {
	if before.Err == nil {
		return !before.TimedOut
	}
	return after.Err.Code != before.Err.Code && violatesKey(before) && !violatesKey(after)
}

// violatesKey reports whether a call violates a unique or foreign key constraint.
func violatesKey(call workload.Outcome) bool {
	return call.Err != nil && (call.Err.Code == uniqueViolation || call.Err.Code == foreignKeyViolation)
}

// changedColumn describes a result column that is gone, or that drivers decode to another kind of value.
func (c *comparison) changedColumn() string {
	kind := strings.NewReplacer("E", "S").Replace // enums arrive as strings
	rest := slices.Clone(c.after.Columns)
	for _, old := range c.before.Columns {
		i := slices.IndexFunc(rest, func(now workload.Column) bool { return now.Name == old.Name })
		if i < 0 {
			return fmt.Sprintf("it no longer returns column %q", old.Name)
		}
		// In a join, a new column can have the name of another table's column.
		same := slices.IndexFunc(rest, func(now workload.Column) bool {
			return now.Name == old.Name && kind(now.Category) == kind(old.Category)
		})
		if same < 0 {
			return fmt.Sprintf("it returns column %q as %s instead of %s", old.Name, rest[i].Type, old.Type)
		}
		rest = slices.Delete(rest, same, same+1)
	}
	return ""
}

// pairs returns the calls that were made both before and after the change, and ended the same way or timed out after.
func (c *comparison) pairs() (pairs [][2]workload.Outcome) {
	for i := range min(len(c.before.Calls), len(c.after.Calls)) {
		if old, now := c.before.Calls[i], c.after.Calls[i]; !old.TimedOut && (old.Err == nil) == (now.Err == nil) {
			pairs = append(pairs, [2]workload.Outcome{old, now})
		}
	}
	return pairs
}

// worksMore reports whether the calls read much more, either in total or in most of the calls.
func (c *comparison) worksMore() bool {
	work := func(o workload.Outcome) int64 { return o.Buffers + o.RowsRead/rowsPerBuffer }
	pairs, total, exceeding := c.pairs(), int64(0), 0
	for _, p := range pairs {
		excess := work(p[1]) - slowerBy*work(p[0]) - workMargin
		total += excess
		if excess > 0 {
			exceeding++
		}
	}
	return total > 0 || 2*exceeding > len(pairs)
}

func (c *comparison) describeWork(after string) finding {
	var buffers, rows [2]int64
	pairs := c.pairs()
	for _, p := range pairs {
		for i, call := range p {
			buffers[i], rows[i] = buffers[i]+call.Buffers, rows[i]+call.RowsRead
		}
	}

	n := int64(max(1, len(pairs)))
	f := finding{verdict: rehearsal.Fail, problem: "is slower" + after, detail: fmt.Sprintf(
		"a call reads %d rows in %d buffers instead of %d in %d", rows[1]/n, buffers[1]/n, rows[0]/n, buffers[0]/n)}
	if lost := c.lostIndexes(); len(lost) > 0 {
		f.detail, f.advice = f.detail+", without index "+strings.Join(lost, ", "), adviceIndex
	} else if c.replanned() {
		f.advice = adviceAnalyze
	}
	return f
}

// lostIndexes returns the dropped indexes of the statement's tables. Planning locks every index of a table.
func (c *comparison) lostIndexes() []string {
	var lost []string
	for _, l := range c.before.Locks {
		kept := slices.ContainsFunc(c.after.Locks, func(now workload.RelationLock) bool { return now.Index == l.Index })
		if l.Index != "" && !kept && !slices.Contains(lost, l.Index) {
			lost = append(lost, l.Index)
		}
	}
	slices.Sort(lost)
	return lost
}

func elapsedTime(o workload.Outcome) time.Duration { return o.Time }
func cpuTime(o workload.Outcome) time.Duration     { return o.CPU }

// takesLonger reports whether most calls are much slower. This finds what buffers do not show, such as a slow function.
func (c *comparison) takesLonger(clock func(workload.Outcome) time.Duration, margin time.Duration) bool {
	pairs, slower := c.pairs(), 0
	for _, p := range pairs {
		if clock(p[1]) > slowerBy*clock(p[0])+margin {
			slower++
		}
	}
	return 2*slower > len(pairs)
}

func (c *comparison) replanned() bool {
	return c.before != nil && c.before.Plan != "" && c.after.Plan != "" && c.before.Plan != c.after.Plan
}

func (c *comparison) reshaped() bool {
	return c.before != nil && !slices.Equal(c.before.Columns, c.after.Columns)
}

// compareResults compares the checksums of the calls. early and late are probes of an unchanged copy, which reveal
// results that vary anyway, as with now().
func (c *comparison) compareResults(early, late *workload.Probe) {
	for i := range min(len(c.before.Calls), len(c.after.Calls), len(early.Calls), len(late.Calls)) {
		if early.Calls[i].Checksum != late.Calls[i].Checksum {
			c.resultKnown, c.resultChanged = false, false
			return
		}
		if old, now := c.before.Calls[i].Checksum, c.after.Calls[i].Checksum; old != 0 && now != 0 {
			c.resultKnown, c.resultChanged = true, c.resultChanged || old != now
		}
	}
}
