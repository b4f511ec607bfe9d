package queries

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/statement"
)

// A call is excessive if its work on large tables exceeds a limit, and if it also reads far more than it returns or
// changes. Work is counted in buffers.
const (
	largeTableRows = 10_000
	rowsPerBuffer  = 10 // reading this many rows counts as one buffer

	workPerSecond = 2_500 // a statement without a rate is taken to run once a second
	minWorkLimit  = 500

	excessRows    = 50 // per row of the result
	excessBuffers = 500

	worseBy = 2 // than its predecessor
)

func workLimit(s Statement) int64 {
	if s.Rate == 0 {
		return workPerSecond
	}
	return max(minWorkLimit, int64(min(workPerSecond/s.Rate, 1e15)))
}

// reads is what a call has read from a table and its indexes.
type reads struct{ rows, buffers int64 }

func (r reads) work() int64 { return r.buffers + r.rows/rowsPerBuffer }

// cost is the measurement of one call.
type cost struct {
	sql      string // with values, so it must not be shown
	plan     statement.Plan
	err      *pgconn.PgError
	timedOut bool
	elapsed  time.Duration

	rows    int64 // returned or changed
	reads   map[*table]reads
	changed []uint32 // tables
	indexes []string // that it has scanned

	isDeduced bool // the reads include foreign key checks that an error has prevented
	// isJoinChoice is set if the planner preferred a scan to lookups in an existing index, which would cost about as
	// much. It changes that plan as the table grows.
	isJoinChoice bool
}

func (c *cost) isComplete() bool { return c.err == nil && !c.timedOut }

func (c *cost) hasNode(matches func(statement.Plan) bool) bool {
	return slices.ContainsFunc(c.plan.Nodes(), matches)
}

// onLargeTables sums the reads of large tables. If scaled is set, it estimates them for the rows that the instance lacks.
func (c *cost) onLargeTables(scaled bool) (sum reads) {
	for t, r := range c.reads {
		scale := int64(1)
		if scaled {
			scale = t.scale()
		}
		if t.isLarge() {
			sum.rows += scale * r.rows
			sum.buffers += max(r.buffers, min(scale*r.buffers, scale*r.rows))
		}
	}
	return sum
}

func (c *cost) work() int64 { return c.onLargeTables(false).work() }

func (c *cost) isExcessive(limit int64) bool { return c.exceeds(c.onLargeTables(false), limit) }

// mayBeExcessive reports whether the call could be excessive on complete tables.
func (c *cost) mayBeExcessive(limit int64) bool {
	return c.onLargeTables(false).rows > 2*max(c.rows, 1) && c.exceeds(c.onLargeTables(true), limit)
}

func (c *cost) exceeds(r reads, limit int64) bool {
	rows := max(c.rows, 1)
	return r.work() > limit && (r.rows > excessRows*rows || r.buffers > excessBuffers*rows) && !c.isJoinChoice
}

// largeTables returns the large tables that the call has read, those with the most work first.
func (c *cost) largeTables() []*table {
	tables := slices.SortedFunc(maps.Keys(c.reads), func(a, b *table) int {
		return cmp.Or(cmp.Compare(c.reads[b].work(), c.reads[a].work()), cmp.Compare(a.OID, b.OID))
	})
	return slices.DeleteFunc(tables, func(t *table) bool { return !t.isLarge() })
}

// report returns nil for a call that was not made.
func (c *cost) report() *rehearsal.Work {
	if c == nil {
		return nil
	}
	w := &rehearsal.Work{Rows: c.rows}
	for _, r := range c.reads {
		w.RowsRead += r.rows
		w.Buffers += r.buffers
	}
	return w
}

// keyCosts holds the costliest call with an ordinary key, and the call with the busiest key, which may be nil.
type keyCosts struct{ ordinary, busiest *cost }

// calls returns the variant that repeats both calls.
func (k keyCosts) calls() workload.Variant {
	v := workload.Variant{Ordinary: []string{k.ordinary.sql}}
	if k.busiest != nil {
		v.Busiest = k.busiest.sql
	}
	return v
}

func (k keyCosts) isCheap(limit int64) bool {
	return k.worst(limit).isComplete() && k.worst(limit).work() <= limit
}

// worst prefers an excessive call to one that does more work for more rows.
func (k keyCosts) worst(limit int64) *cost {
	switch {
	case k.busiest == nil:
		return k.ordinary
	case k.ordinary.isExcessive(limit) && !k.busiest.isExcessive(limit):
		return k.ordinary
	case k.busiest.isExcessive(limit) && !k.ordinary.isExcessive(limit), k.busiest.work() > k.ordinary.work():
		return k.busiest
	}
	return k.ordinary
}
