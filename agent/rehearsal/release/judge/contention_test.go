package judge

import (
	"slices"
	"testing"
	"time"

	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast"
	"foreshadow/forecast/risk"
	"foreshadow/forecast/series"
)

// sampledAges sets a lock series with a reading every 10 seconds for an hour. It ends with the given values.
func sampledAges(id string, values ...float64) edit {
	return func(r *Record) {
		var readings []forecast.Reading
		for i, value := range append(make([]float64, 360-len(values)), values...) {
			readings = append(readings, forecast.Reading{At: time.Unix(10*int64(i), 0), Value: value})
		}
		if r.Contention.Ages == nil {
			r.Contention.Ages = map[string][]forecast.Reading{}
		}
		r.Contention.Ages[id] = readings
	}
}

func requestsLock(table string, at float64) edit {
	return func(r *Record) {
		r.Contention.Requests = append(r.Contention.Requests, LockRequest{Transaction: "1", Table: table, At: at,
			OID: ordersOID + uint32(len(r.Contention.Requests)), Mode: "AccessExclusiveLock"})
	}
}

func lastRequestTimesOut(after time.Duration) edit {
	return func(r *Record) { r.Contention.Requests[len(r.Contention.Requests)-1].Timeout = after }
}

func delayedHold(held, delayed time.Duration) edit {
	return all(holds(risk.AccessExclusive, held), func(r *Record) { r.Holds[0].Delayed = delayed })
}

func TestRecurringLongTransactionsRequireALockTimeout(t *testing.T) {
	t.Parallel()
	readers := func(ages ...float64) edit {
		return all(requestsLock("orders", 1), sampledAges("lock.schema"), sampledAges("lock.readers:orders", ages...))
	}
	mode := func(name string) edit { return func(r *Record) { r.Contention.Requests[0].Mode = name } }
	ages := []float64{5, 15, 0, 5, 15, 0, 5, 15, 0}
	export := readers(ages...)
	withoutSamples := all(requestsLock("orders", 1), func(r *Record) { r.Contention.LacksSamples = true })
	truncate := all(export, mode(""), holds(risk.AccessExclusive, ms))

	checkVerdicts(t, Script, []verdictCase{
		{"export", export, fail, "held for up to 15 s"},
		{"short timeout", all(export, lastRequestTimesOut(time.Second)), pass, "timeout may expire"},
		{"long timeout", all(export, lastRequestTimesOut(5*time.Second)), fail, "Set lock_timeout below max_block"},
		{"SHARE and readers", all(export, mode("ShareLock")), pass, ""},
		{"SHARE and writers", all(export, mode("ShareLock"), sampledAges("lock.writers:orders", ages...)), fail, "SHARE"},
		{"unused table", all(export, func(r *Record) { r.Before[0].Locks = nil }), pass, ""},
		{"deployments", all(export, sampledAges("lock.schema", ages...), func(r *Record) {
			r.Contention.Changes = []forecast.SchemaEvent{{At: time.Unix(3600, 0)}}
		}), pass, ""},
		{"job with TRUNCATE", all(export, sampledAges("lock.schema", ages...)), fail, "queue"},
		{"no samples", withoutSamples, unknown, "grant pg_monitor"},
		{"no samples, but a timeout", all(withoutSamples, lastRequestTimesOut(time.Second)), pass, ""},
		{"short transactions", readers(0.9, 0.9, 0.9, 0.9), pass, ""},
		{"one incident", readers(5, 15, 25, 35, 45, 55, 65, 0), pass, "held for up to 65 s, so deploy it with a short"},
		{"still open", readers(5, 15, 25, 35, 45, 55, 65), fail, "queue"},
		{"finished job", readers(slices.Concat(ages, make([]float64, 15))...), pass, ""},
		{"rare job", readers(slices.Repeat(append(make([]float64, 59), 5), 6)...), pass, "held for up to"},
		{"unknown timeout", truncate, unknown, "queue"},
		{"unknown timeout that is set", all(truncate, lastRequestTimesOut(time.Second)), pass, ""},
	})
}

func TestOppositeLockOrderIsWeighedByItsVictims(t *testing.T) {
	t.Parallel()
	writes := func(perSecond int64, order ...string) edit {
		return func(r *Record) {
			r.Contention.Written = map[time.Duration][]forecast.Transactions{time.Minute: {{Writes: order, Count: 60 * perSecond}}}
		}
	}
	deadlockIn := func(run string) edit {
		return func(r *Record) {
			r.Steps[0].Blocked = 1
			r.Runs[run].Statements = []workload.Result{{Errors: map[string]int64{"40P01": 1}}}
		}
	}
	slow := all(requestsLock("a", 1), requestsLock("b", 1.4))
	fast := all(requestsLock("a", 1), requestsLock("b", 1.005))
	opposite := writes(10, "update b", "insert c", "update a")
	holdsB := func(ages ...float64) edit {
		return func(r *Record) {
			id := series.LockWriters.Of("b")
			r.Contention.Ages = map[string][]forecast.Reading{}
			for _, age := range ages {
				r.Contention.Ages[id] = append(r.Contention.Ages[id], forecast.Reading{Value: age})
			}
		}
	}
	checkVerdicts(t, Script, []verdictCase{
		{"slow transactions", all(fast, opposite, holdsB(0.1, 0, 0.05, 0.02, 0, 0.04)), fail, "expected to meet the migration"},
		{"quick transactions", all(fast, opposite, holdsB(0.001, 0, 0.002, 0.002, 0, 0.004)), pass, "unlikely"},
		{"one long job", all(fast, opposite, holdsB(append(make([]float64, 100), 0.3, 0.4, 0.5)...)), pass, "unlikely"},
	})

	checkVerdicts(t, Script, []verdictCase{
		{"opposite order", all(slow, opposite), fail, "4.0 of these transactions"},
		{"same order", all(slow, writes(10, "update a", "update b", "insert a")), pass, ""},
		{"fast", all(fast, opposite), pass, "is unlikely"},
		{"fast under heavy traffic", all(fast, writes(500, "update b", "update a")), fail, "deadlock"},
		{"two transactions", all(slow, opposite, func(r *Record) { r.Contention.Requests[1].Transaction = "2" }), pass, ""},
		{"locked in advance", all(requestsLock("b", 0.5), slow, opposite), pass, ""},
		{"stopped at a third table", all(requestsLock("c", 0.5), slow, writes(10, "insert c", "update b", "update a")), pass, ""},
		{"gives up first", all(slow, opposite, lastRequestTimesOut(200*ms)), pass, "time out"},
		{"gives up too late", all(slow, opposite, lastRequestTimesOut(900*ms)), fail, "deadlock"},
		{"starved tool", all(slow, opposite, delayedHold(400*ms, 390*ms)), pass, "unlikely"},
		{"seen", deadlockIn(MigrationRun), fail, "40P01"},
		{"also seen without the migration", all(deadlockIn(MigrationRun), deadlockIn(BaselineRun)), pass, ""},
	})
}

func TestReadersOfTwoLockedTablesPreventAPass(t *testing.T) {
	t.Parallel()
	calls := func(perSecond float64, texts ...string) edit {
		return func(r *Record) {
			traffic := NewTraffic()
			for _, text := range texts {
				traffic.Add(facts.ParseQuery(text), perSecond)
			}
			r.Contention.Traffic = []Traffic{NewTraffic(), traffic}
		}
	}
	slow := all(requestsLock("public.a", 1), requestsLock("public.b", 1.4))
	fast := all(requestsLock("public.a", 1), requestsLock("public.b", 1.005))
	readers := calls(10, "TABLE a", "TABLE b")
	onlyBlocksWrites := func(r *Record) {
		for i := range r.Contention.Requests {
			r.Contention.Requests[i].Mode = "ShareLock"
		}
	}
	writers := calls(10, "DELETE FROM b", "DELETE FROM a")
	inTrial := func(r *Record) { r.Contention.LacksTransactions = true }
	oftenHeld := all(sampledAges("lock.schema"), sampledAges("lock.readers:public.b", slices.Repeat([]float64{0.1}, 100)...))

	checkVerdicts(t, Script, []verdictCase{
		{"transactions", all(slow, readers), unknown, "up to 4.0 of its transactions"},
		{"rare readers", all(slow, calls(0.5, "TABLE a", "TABLE b")), pass, ""},
		{"one table is used", all(slow, calls(10, "TABLE b")), pass, ""},
		{"read and write", all(slow, calls(10, "TABLE b", "DELETE FROM a")), unknown, "may deadlock"},
		{"the order of writes is known", all(slow, writers), pass, ""},
		{"the order of writes is unknown", all(fast, writers, inTrial), unknown, "may deadlock with the application"},
		{"rare writes in an unknown order", all(fast, calls(0.5, "DELETE FROM b", "DELETE FROM a"), inTrial), pass, "in which order the application's transactions use"},
		{"join", all(slow, calls(10, "SELECT FROM b, a")), unknown, "may deadlock"},
		{"readers are not blocked", all(slow, readers, onlyBlocksWrites), pass, ""},
		{"gives up first", all(slow, readers, lastRequestTimesOut(200*ms)), pass, ""},
		{"fast", all(fast, readers), pass, ""},
		{"fast, but slow readers", all(fast, readers, oftenHeld), unknown, "may deadlock"},
	})
}

func TestStarvedToolDoesNotFail(t *testing.T) {
	t.Parallel()
	blocked := func(r *Record) { r.Steps[0].LongestBlock = 16000 }
	checkVerdicts(t, Command, []verdictCase{
		{"starved", all(blocked, delayedHold(16000*ms, 15400*ms)), pass, "waited for a CPU"},
		{"near the limit", all(blocked, delayedHold(16000*ms, 14500*ms)), unknown, "saturated"},
		{"computes", all(blocked, delayedHold(16000*ms, 12000*ms)), fail, "blocks reads"},
		{"sleeps", all(blocked, delayedHold(16000*ms, 0)), fail, "blocks reads"},
	})
}
