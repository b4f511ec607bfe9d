package release

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/forecast"
	"foreshadow/forecast/risk"
	"foreshadow/forecast/series"
)

// readContention returns the migration's lock requests, and how the primary's transactions use their tables.
func readContention(ctx context.Context, t *measurement) (c judge.Contention, err error) {
	source := t.source
	now := t.runner.Now()
	c.Requests = lockRequests(t)
	if t.Activity.IsReadOnce() {
		c.LacksTransactions = true
		c.Traffic = []judge.Traffic{projectedTraffic(t)}
	}
	c.IsTrial = source.IsRestored || source.Collection.IsSet() || c.LacksTransactions
	if len(c.Requests) == 0 || source.Readings == nil {
		return c, nil
	}

	if source.SchemaChanges != nil {
		if _, c.Changes, err = source.SchemaChanges(ctx); err != nil {
			return c, err
		}
	}

	ids := []string{series.LockSchema.Name}
	for _, r := range c.Requests {
		ids = append(ids, series.LockReaders.Of(r.Table), series.LockWriters.Of(r.Table))
	}
	c.Ages, err = source.Readings(ctx, ids, now.Add(-24*time.Hour))
	c.LacksSamples = len(c.Ages[series.LockSchema.Name]) == 0
	severalTables := slices.ContainsFunc(c.Requests, func(r judge.LockRequest) bool { return r.OID != c.Requests[0].OID })
	canJudgeOrder := severalTables && source.Written != nil
	if err != nil || !canJudgeOrder {
		return c, err
	}

	c.Traffic = readTraffic(ctx, t)

	// The short periods cover a new agent, and traffic that has just risen.
	c.Written = map[time.Duration][]forecast.Transactions{}
	for _, period := range []time.Duration{time.Minute, time.Hour, 24 * time.Hour} {
		if c.Written[period], err = source.Written(ctx, now.Add(-period)); err != nil {
			break
		}
	}
	return c, err
}

// lockRequests returns the requests for locks that block writes, on tables that existed before the migration.
func lockRequests(t *measurement) (requests []judge.LockRequest) {
	isLogged := map[uint32]bool{}
	hasDDL := map[int]bool{} // by step
	for _, c := range t.ddl {
		hasDDL[c.step] = true
		for _, lock := range c.Locks {
			if lock.Original != "" && risk.ParseLock(lock.Mode).BlocksWrites() {
				isLogged[lock.OID] = true
				requests = append(requests, backdate(t, judge.LockRequest{Step: c.step, Transaction: c.Transaction, OID: lock.OID,
					Table: lock.Original, Mode: lock.Mode, At: c.StartedAt, Timeout: seconds(c.Timeout)}))
			}
		}
	}
	slices.SortStableFunc(requests, func(a, b judge.LockRequest) int { return cmp.Compare(a.At, b.At) })

	for _, h := range t.Holds {
		isKnown := isLogged[h.OID] && hasDDL[h.Step] ||
			slices.ContainsFunc(requests, func(r judge.LockRequest) bool { return r.OID == h.OID && r.Step == h.Step })
		if !h.Mode.BlocksWrites() || isKnown {
			continue
		}
		if i := slices.IndexFunc(t.Schema.Before, func(o catalog.Object) bool { return o.Kind == "table" && o.OID == h.OID }); i >= 0 {
			requests = append(requests, judge.LockRequest{Step: h.Step, Transaction: fmt.Sprint("from step ", h.FirstStep), OID: h.OID,
				Table: t.Schema.Before[i].Table, Timeout: timeoutOf(t, h)})
		}
	}
	return requests
}

// timeoutOf returns the timeout under which a command without event triggers has taken a lock. Only the migration's session could
// read it, so it is derived from the earlier steps. If none of them sets it, the first DDL command shows that of the connection.
func timeoutOf(t *measurement, h judge.LockHold) time.Duration {
	for i, s := range slices.Backward(t.Steps[:h.Step]) {
		if set := s.Facts.LockTimeout; set != nil && (!set.IsLocal || i >= h.FirstStep) {
			return seconds(set.Seconds)
		}
	}
	if len(t.ddl) == 0 || slices.ContainsFunc(t.Steps[:t.ddl[0].step+1], maySetTimeout) {
		return 0
	}
	return seconds(t.ddl[0].Timeout)
}

func maySetTimeout(s judge.Step) bool { return s.Facts.LockTimeout != nil || s.Facts.IsOpaque }

// backdate moves a request to the step that has taken the lock. LOCK and TRUNCATE fire no event trigger, so only the next
// DDL command reports their locks.
func backdate(t *measurement, r judge.LockRequest) judge.LockRequest {
	isSameLock := func(h judge.LockHold) bool { return h.OID == r.OID && h.Mode == risk.ParseLock(r.Mode) }
	if slices.ContainsFunc(t.Holds, func(h judge.LockHold) bool { return isSameLock(h) && h.Step == r.Step }) {
		return r
	}

	previous := -1 // the last step with DDL before the request
	for _, c := range t.ddl {
		if c.step < r.Step {
			previous = c.step
		}
	}

	for _, h := range t.Holds {
		isSinceLastDDL := previous < h.Step && h.Step < r.Step
		if !isSameLock(h) || !isSinceLastDDL {
			continue
		}
		var between float64
		for _, s := range t.Steps[h.Step:r.Step] {
			between += s.Duration
		}
		if report.Milliseconds(h.Held) >= between { // otherwise it belongs to an earlier transaction
			if slices.ContainsFunc(t.Steps[h.Step:r.Step], maySetTimeout) {
				r.Timeout = timeoutOf(t, h)
			}
			r.Step = h.Step
			r.At -= between / 1000
			break
		}
	}
	return r
}
