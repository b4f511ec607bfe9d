package judge

import (
	"testing"
	"time"

	"foreshadow/agent/rehearsal/activity"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast/risk"
)

func TestTrialJudgesTheLockQueueByItsSamples(t *testing.T) {
	t.Parallel()
	inTrial := all(requestsLock("orders", 1), func(r *Record) { r.Contention.IsTrial = true })
	readers := func(ages ...float64) edit {
		return all(inTrial, sampledAges("lock.schema"), sampledAges("lock.readers:orders", ages...))
	}
	withoutSamples := all(inTrial, func(r *Record) { r.Contention.LacksSamples = true })
	mode := func(name string) edit { return func(r *Record) { r.Contention.Requests[0].Mode = name } }
	truncate := all(withoutSamples, mode(""), holds(risk.AccessExclusive, ms))
	needsADay := func(r *Record) { r.Activity.MinEvidence = 24 * time.Hour }
	afterSetLocal := func(r *Record) {
		r.Steps = []Step{newStep("SET LOCAL lock_timeout = 500"), newStep(alterSQL)}
		r.Contention.Requests[0].Step = 1
	}
	dropsIndex := func(r *Record) {
		const indexOID = 99
		r.Owners = Owners{"orders_pkey": {"orders"}}
		r.Before[0].Locks = append(r.Before[0].Locks, workload.RelationLock{OID: indexOID, Mode: "RowExclusiveLock"})
		r.Holds = append(r.Holds, LockHold{OID: indexOID, Relation: "index public.orders_pkey", Mode: risk.AccessExclusive, Held: ms})
	}
	id := dismiss.ID("no long transactions hold the tables")

	checkVerdicts(t, Script, []verdictCase{
		{"open transaction", readers(2, 2.5, 3), fail, "held for up to 3 s"},
		{"transaction that has ended", readers(1.5, 0, 0), fail, "would queue"},
		{"short timeout", all(readers(3), lastRequestTimesOut(time.Second)), pass, "timeout may expire"},
		{"long timeout", all(readers(3), lastRequestTimesOut(5*time.Second)), fail, "Set lock_timeout below max_block"},
		{"SHARE and a reader", all(readers(3), mode("ShareLock")), pass, ""},
		{"short transactions", readers(0.9, 0.9), pass, ""},
		{"no samples", withoutSamples, unknown, "If no transaction ever holds a table for longer than max_block, add " + id},
		{"samples of seconds", all(readers(0), needsADay), unknown, "for only seconds"},
		{"samples of seconds, and a timeout", all(readers(0), needsADay, lastRequestTimesOut(time.Second)), pass, ""},
		{"timeout without effect", all(readers(0), afterSetLocal), unknown, "is not in effect"},
		{"timeout with effect", all(readers(0), afterSetLocal, lastRequestTimesOut(time.Second)), pass, ""},
		{"no samples, but a timeout", all(withoutSamples, lastRequestTimesOut(time.Second)), pass, "needs the timeout of 1 s"},
		{"an index is dropped concurrently", all(withoutSamples, func(r *Record) { r.Contention.Requests = nil }, dropsIndex,
			onlyStep("DROP INDEX CONCURRENTLY orders_pkey")), pass, ""},
		{"a timeout also covers an index", all(withoutSamples, dropsIndex, lastRequestTimesOut(time.Second)), pass, ""},
		{"no samples, and a long timeout", all(withoutSamples, lastRequestTimesOut(time.Hour)), unknown, "of at most max_block"},
		{"no samples, but an answer", all(withoutSamples, func(r *Record) { r.Dismissed = []string{id} }), pass, ""},
		{"a timeout in only one of two transactions", all(withoutSamples, lastRequestTimesOut(time.Second), func(r *Record) {
			later := r.Contention.Requests[0]
			later.Transaction += "0"
			later.Timeout = 0
			r.Contention.Requests = append(r.Contention.Requests, later)
		}), unknown, "without a lock_timeout"},
		{"TRUNCATE", truncate, unknown, "no samples"},
		{"TRUNCATE with a timeout", all(truncate, lastRequestTimesOut(time.Second)), pass, ""},
		{"TRUNCATE, and a timeout that does not cover it", all(truncate, onlyStep("SET lock_timeout = 9")), unknown, "no samples"},
	})
}

func TestMissingTimeoutPointsToTheStepThatTakesTheLock(t *testing.T) {
	t.Parallel()
	record := healthyRecord(Script)
	all(withSteps("CREATE TABLE notes ()", alterSQL), requestsLock("orders", 1))(&record)
	record.Contention.Requests[0].Step = 1
	record.Contention.LacksSamples = true

	got := Decide(record, limits).Findings[0]
	if got.Check != lockQueue || got.Step != 2 {
		t.Errorf("got %s at step %d, want %s at step 2", got.Check, got.Step, lockQueue)
	}
}

func TestAddingLockTimeoutKeepsDismissals(t *testing.T) {
	t.Parallel()
	identity := func(first string) string {
		record := healthyRecord(Script)
		withSteps(first, alterSQL)(&record)
		return record.text()
	}

	const want = alterSQL + ";"
	if got := identity("SET LOCAL lock_timeout = '1s'"); got != want {
		t.Errorf("with a timeout, dismissals are bound to %q, want %q", got, want)
	}
	if got := identity("SELECT set_config('lock_timeout', '1s', true), fill()"); got == want {
		t.Errorf("with a further call, dismissals are bound to %q, want another text", got)
	}
}

func TestTrialJudgesTheLockQueueByLongStatements(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, table, mode        string
		calls, meanMs, longestMs float64
		want                     string
	}{
		{"frequent report", "orders", "AccessExclusiveLock", 60, 10_000, 12_000, fail},
		{"one long job", "orders", "AccessExclusiveLock", 1, 600_000, 600_000, fail},
		{"one outlier of a fast statement", "orders", "AccessExclusiveLock", 1e6, 2, 5000, pass},
		{"busy but fast statement", "orders", "AccessExclusiveLock", 10_000, 900, 950, pass},
		{"report beside SHARE", "orders", "ShareLock", 60, 10_000, 12_000, pass},
		{"report on another table", simulatedTables[1], "AccessExclusiveLock", 60, 10_000, 12_000, pass},
	} {
		statements := []simulatedStatement{{table: c.table, column: "a", calls: c.calls}, {table: "orders", column: "b", calls: 1000, isWrite: true}}
		r := simulate(t, statements, simulatedMigrations[0])
		r.Activity.Collection = activity.Collection{ReadAt: r.Activity.Now.At, Period: time.Hour}
		r.Activity.Now.Usage[0].Ms = c.calls * c.meanMs
		r.Activity.Now.Usage[0].LongestMs = c.longestMs
		r.Contention = Contention{IsTrial: true, Requests: []LockRequest{{OID: ordersOID, Table: "public.orders", Mode: c.mode}}}

		if got := Decide(r, limits); got.Verdict != c.want {
			t.Errorf("%s: got %s: %s, want %s", c.name, got.Verdict, got.Reason, c.want)
		}
	}
}
