package judge

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/rehearsal/activity"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast"
	"foreshadow/forecast/risk"
	"foreshadow/forecast/series"
	"foreshadow/sql/units"
)

// Contention holds a migration's lock requests, and what is known of the primary's transactions on the same tables.
type Contention struct {
	Requests []LockRequest                             // in order of time
	Ages     map[string][]forecast.Reading             // the sampler's lock series of the last day, by ID
	Changes  []forecast.SchemaEvent                    // of the primary
	Written  map[time.Duration][]forecast.Transactions // by the length of a period that ends now
	Traffic  []Traffic                                 // the forecast one and the current one

	LacksTransactions bool // there is no change log of production, so the order and the duration of its writes are unknown
	LacksSamples      bool // there are no samples of production's locks
	IsTrial           bool // the samples cover only seconds
}

// LockRequest is a transaction's first request for a lock of some mode that blocks writes. Mode and At are not set if only
// polling has seen the lock, because its command, such as TRUNCATE, fires no event trigger.
type LockRequest struct {
	Step        int
	Transaction string
	OID         uint32
	Table       string        // schema.name, before the migration
	Mode        string        // as in pg_locks
	At          float64       // the start of the statement, in seconds
	Timeout     time.Duration // the lower of lock_timeout and statement_timeout; 0 without either
}

// givesUpWithin reports whether the request cannot wait for longer than limit.
func (r LockRequest) givesUpWithin(limit time.Duration) bool {
	return r.Timeout > 0 && r.Timeout <= limit
}

const (
	queueShare     = 0.05 // of the time; long transactions that hold a table less often are only mentioned
	recurringCount = 3    // fewer long transactions are an incident
	stuckSeconds   = 60   // the age from which one transaction counts, while it is open
)

// queueCheck objects if a lock request would wait for the primary's long transactions, because all later calls on the
// table would wait behind it.
type queueCheck struct {
	*MigrationFacts
	*LockFacts
	*LoadFacts
	Limits
	Contention Contention
	Activity   activity.Record
	blocking   *blocking
}

func newQueueCheck(s *supply) checker {
	return queueCheck{s.migration(), s.locks(), s.load(), s.limits(), s.contention(), s.activity(), s.blocking()}
}

func (ch queueCheck) run() outcome {
	var found findings
	var remark string
	for _, r := range ch.Contention.Requests {
		h := ch.holdOf(r)
		verdict := report.Fail
		if r.Mode == "" { // it may have had a timeout that was not seen
			verdict = report.Unknown
		}
		share, longest := ch.Contention.longTransactions(r.Table, h.Mode, ch.MaxBlock)
		isSeenInSeconds := ch.Contention.IsTrial && share > 0 // so it is unlikely to be rare
		slowShare, slowest := ch.longStatements(h)
		share = max(share, slowShare)
		longest = max(longest, slowest)
		if longest == 0 || ch.blocking.blockedBy(h) == "" {
			continue
		}

		cause := report.CauseAbout(ch.Steps[r.Step].Text, fmt.Sprintf(
			"needs %s on %s, which transactions on the primary have held for up to %s", h.Mode, r.Table, units.Seconds(longest)))
		if r.givesUpWithin(ch.MaxBlock) {
			remark = cause + ", so its timeout may expire, and the deployment then needs retries"
			continue
		}
		if share < queueShare && !isSeenInSeconds {
			remark = cause + ", so deploy it with a short lock_timeout and retries"
			continue
		}

		found.add(objection(verdict, "the application would queue behind the migration",
			fmt.Sprintf("%s; %.0f %% of the time, it would wait for more than %s", cause, 100*share, units.Duration(ch.MaxBlock)),
			"Set lock_timeout below max_block before this statement, and retry the migration if it expires.").at(r.Step))
		return examined(found)
	}

	doubt := ch.doubtAboutSamples()
	unguarded := ch.stepsThatNeedTimeout()
	if doubt != "" && len(unguarded) > 0 {
		found.add(ch.objectToMissingTimeout(unguarded, doubt))
		return examined(found)
	}
	if timeout := ch.timeoutFromOutside(); doubt != "" && remark == "" && timeout > 0 {
		remark = fmt.Sprintf("the migration itself sets no lock_timeout, so its deployment needs the timeout of %s that was in "+
			"effect in this test", units.Duration(timeout))
	}

	hasUnreportedRisk := remark == "" && len(unguarded) > 0
	if hasUnreportedRisk && len(ch.blocking.measuredBlocks()) == 0 {
		remark = "an unusually long transaction would make calls queue, so set lock_timeout"
	}
	if remark != "" {
		found.remark("%s", remark)
	}
	return examined(found)
}

// doubtAboutSamples returns why the samples cannot show that a migration needs no lock_timeout, or "".
func (ch queueCheck) doubtAboutSamples() string {
	switch {
	case ch.Contention.LacksSamples && ch.Contention.IsTrial:
		return "there are no samples of the primary's locks (give the primary, or a newly saved load, with --load-from)"
	case ch.Contention.LacksSamples:
		return "there are no samples of the primary's locks (grant pg_monitor to the agent's role)"
	case ch.Contention.IsTrial && ch.Activity.MinEvidence > 0:
		return "a trial samples the primary's locks for only seconds"
	case ch.hasIneffectiveTimeout():
		return "the lock_timeout that it sets is not in effect there (SET LOCAL applies only within a transaction)"
	}
	return ""
}

// hasIneffectiveTimeout reports whether a request has no timeout, although an earlier step has set one.
func (ch queueCheck) hasIneffectiveTimeout() bool {
	return slices.ContainsFunc(ch.Contention.Requests, func(r LockRequest) bool {
		return r.Mode != "" && r.Timeout == 0 && ch.blocksCalls(r) && setsLockTimeout(ch.Steps[:r.Step])
	})
}

// timeoutFromOutside returns the timeout of a request that blocks calls, if no step sets lock_timeout. Otherwise, it returns 0.
func (ch queueCheck) timeoutFromOutside() time.Duration {
	if setsLockTimeout(ch.Steps) {
		return 0
	}
	for _, r := range ch.Contention.Requests {
		if r.givesUpWithin(ch.MaxBlock) && ch.blocksCalls(r) {
			return r.Timeout
		}
	}
	return 0
}

func setsLockTimeout(steps []Step) bool {
	return slices.ContainsFunc(steps, func(s Step) bool { return s.Facts.LockTimeout != nil && s.Facts.LockTimeout.Seconds > 0 })
}

func (ch queueCheck) blocksCalls(r LockRequest) bool {
	return ch.blocking.blockedBy(ch.holdOf(r)) != ""
}

// objectToMissingTimeout points to the first of the steps that need a timeout.
func (ch queueCheck) objectToMissingTimeout(steps []int, doubt string) finding {
	if len(steps) > 1 {
		doubt += "; this also applies to " + count(len(steps)-1, "later statement")
	}
	id := dismiss.ID("no long transactions hold the tables")
	return objection(report.Unknown, "the application may queue behind the migration",
		"the migration takes a lock that blocks calls without a lock_timeout of at most max_block, and "+doubt,
		fmt.Sprintf("Set lock_timeout to at most %s in the migration, or for its connection, as with PGOPTIONS. If no transaction "+
			"ever holds a table for longer than max_block, add %s to %s.", units.Duration(ch.MaxBlock), id, dismiss.File)).
		at(steps[0]).dismissedBy(id)
}

// longStatements is like longTransactions for the statements of a trial's load, whose statistics cover far more time than its
// samples. The share is a lower bound, because only the total and the longest time of a statement's calls are known.
func (ch queueCheck) longStatements(h LockHold) (share, longest float64) {
	if !ch.Activity.Collection.IsSet() {
		return 0, 0
	}
	holders := map[string]bool{} // by fingerprint
	for i, probe := range ch.Before {
		holders[ch.Projection.Fingerprint(i)] = slices.ContainsFunc(probe.Locks, func(l workload.RelationLock) bool {
			return l.OID == h.OID && (h.Mode.BlocksReads() || risk.ParseLock(l.Mode) >= risk.RowExclusive)
		})
	}

	limit := report.Milliseconds(ch.MaxBlock)
	for _, u := range ch.Activity.Now.Usage {
		if holders[u.Fingerprint] && u.LongestMs > limit {
			share += max(u.LongestMs-limit, u.Ms-u.Calls*limit) / report.Milliseconds(ch.Activity.Collection.Period)
			longest = max(longest, u.LongestMs/1000)
		}
	}
	return min(share, 1), longest
}

// holdOf returns the lock that a request is for.
func (ch queueCheck) holdOf(r LockRequest) LockHold {
	hold := LockHold{OID: r.OID, Mode: risk.ParseLock(r.Mode)}
	if r.Mode != "" {
		return hold
	}
	for _, h := range ch.Holds {
		if h.OID == r.OID && h.Step == r.Step {
			hold.Mode = max(hold.Mode, h.Mode)
		}
	}
	return hold
}

// longTransactions returns the probability that a lock request waits for longer than limit, and the highest age in seconds
// of the transactions that cause this. At a random moment, a transaction's remaining time is distributed like its age, so
// the probability is the share of samples with an age above limit. It is the highest share of several periods, and 0 if
// such transactions do not recur. Samples that were taken during a deployment are ignored. A trial cannot wait for a
// transaction to recur.
func (c Contention) longTransactions(table string, mode risk.Lock, limit time.Duration) (share, longest float64) {
	holders := series.LockWriters
	if mode.BlocksReads() {
		holders = series.LockReaders
	}
	ages := map[time.Time]float64{}
	for _, r := range c.Ages[holders.Of(table)] {
		ages[r.At] = r.Value
	}

	rounds := c.Ages[series.LockSchema.Name] // unlike a table's series, it has every round
	for _, period := range []time.Duration{5 * time.Minute, time.Hour, 24 * time.Hour} {
		var samples, long, age float64
		var seen []time.Duration // how long ago each long transaction was first sampled
		for _, round := range rounds {
			ago := rounds[len(rounds)-1].At.Sub(round.At)
			if ago > period || c.isDeployment(round) {
				continue
			}
			samples++
			if age = ages[round.At]; age <= limit.Seconds() {
				continue
			}

			long++
			longest = max(longest, age)
			if len(seen) == 0 || age < (seen[len(seen)-1]-ago).Seconds() {
				seen = append(seen, ago)
			}
		}

		// A job has finished if it has been absent for twice as long as it was present.
		recurs := len(seen) >= recurringCount && 3*seen[len(seen)-1] < 2*seen[0]
		if recurs || age > stuckSeconds || c.IsTrial && long > 0 {
			share = max(share, long/samples)
		}
	}
	return share, longest
}

// isDeployment reports whether a sample has seen the locks of a schema change that was then committed. Jobs take such
// locks too, for example with TRUNCATE.
func (c Contention) isDeployment(round forecast.Reading) bool {
	const longestDeployment = 10 * time.Minute
	return round.Value > 0 && slices.ContainsFunc(c.Changes, func(e forecast.SchemaEvent) bool {
		return e.At.Sub(round.At).Abs() < longestDeployment
	})
}

// stepsThatNeedTimeout returns the steps behind which calls would queue if the primary had a long transaction, in their order.
func (ch queueCheck) stepsThatNeedTimeout() (steps []int) {
	// Polling can miss a short lock. A timeout covers only the transaction in which it was in effect.
	for _, r := range ch.Contention.Requests {
		coversRequest := func(other LockRequest) bool {
			return other.OID == r.OID && other.Transaction == r.Transaction && other.givesUpWithin(ch.MaxBlock)
		}
		blocksCalls := ch.holdOf(r).Mode.BlocksWrites() && ch.blocksCalls(r)
		if blocksCalls && !slices.ContainsFunc(ch.Contention.Requests, coversRequest) {
			steps = append(steps, r.Step)
		}
	}

	for _, h := range ch.Holds {
		isOnIndex := strings.HasPrefix(h.Relation, "index ")
		if isOnIndex && ch.Steps[h.Step].Facts.Names["concurrently"] { // no statement uses the index by then
			continue
		}

		givesUp := func(r LockRequest) bool {
			// Only the requests for tables are known. A statement that locks an index locks its table first.
			isForTable := isOnIndex && ch.Owners.Of(difference.LastName(r.Table)).HasAny(ch.Owners[difference.LastName(h.Relation)]...)
			return (r.OID == h.OID || isForTable) && r.givesUpWithin(ch.MaxBlock)
		}
		blocksCalls := h.Mode.BlocksWrites() && ch.blocking.blockedBy(h) != ""
		if blocksCalls && !slices.ContainsFunc(ch.Contention.Requests, givesUp) {
			steps = append(steps, h.Step)
		}
	}

	slices.Sort(steps)
	return slices.Compact(steps)
}
