package queries

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/statement"
)

const (
	// Without workers, a parallel plan runs entirely in the session whose work is counted.
	beginSQL = `BEGIN; SET CONSTRAINTS ALL IMMEDIATE; SET LOCAL max_parallel_workers = 0; SET LOCAL jit = off;
		SET LOCAL synchronize_seqscans = off; SET LOCAL statement_timeout = 0;`
	lookupsOnlySQL = "SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off;"

	// joinChoiceRatio is the most by which a scan may exceed the lookups that the planner has declined.
	joinChoiceRatio = 10

	foreignKeyViolation = "23503"
)

// counter is a row of sql/counters.sql.
type counter struct {
	OID, Table                       uint32
	Name                             string
	Buffers, RowsRead, Scans, Writes int64
}

// measureVariant makes the calls of a variant. It makes no further ordinary call after an excessive one.
func (r *run) measureVariant(ctx context.Context, v workload.Variant, limit int64) (costs keyCosts, err error) {
	for _, sql := range v.Ordinary {
		c, err := r.measure(ctx, sql, limit)
		if err != nil {
			return costs, err
		}
		if old := costs.ordinary; old == nil || c.isExcessive(limit) || !old.isComplete() || c.isComplete() && c.work() > old.work() {
			costs.ordinary = c
		}
		if c.isExcessive(limit) || c.timedOut {
			break
		}
	}

	if v.Absent != "" && !costs.ordinary.isExcessive(limit) {
		c, err := r.measure(ctx, v.Absent, limit)
		if err != nil {
			return costs, err
		}
		if c.isExcessive(limit) {
			costs.ordinary = c
		}
	}
	if v.Busiest != "" {
		costs.busiest, err = r.measure(ctx, v.Busiest, limit)
	}
	return costs, err
}

// measure makes one call, and examines the alternatives of an excessive one.
func (r *run) measure(ctx context.Context, sql string, limit int64) (*cost, error) {
	c, err := r.call(ctx, sql, "")
	if err != nil {
		return nil, err
	}
	if c.err != nil && c.err.Code == foreignKeyViolation {
		r.addPreventedChecks(c)
	}

	scansToJoin := c.hasNode(func(n statement.Plan) bool { return n.HashCond+n.MergeCond != "" })
	if !scansToJoin || !c.isExcessive(limit) {
		return c, nil
	}
	plan, err := r.estimate(ctx, sql, lookupsOnlySQL)
	if err != nil || plan.Cost > joinChoiceRatio*c.plan.Cost {
		return c, err
	}
	lookups, err := r.call(ctx, sql, lookupsOnlySQL)
	if err != nil {
		return nil, err
	}
	c.isJoinChoice = lookups.isComplete() && !lookups.isExcessive(limit) && c.work() <= joinChoiceRatio*lookups.work()
	return c, nil
}

// addPreventedChecks corrects the cost of deleting a row that is still referenced. The application deletes the
// referencing rows first, so the server does not read them, but scans all of each table whose foreign key has no index.
func (r *run) addPreventedChecks(c *cost) {
	if !c.hasNode(func(n statement.Plan) bool { return n.Operation == "Delete" }) {
		return
	}
	for _, t := range r.tables {
		isInPlan := c.hasNode(func(n statement.Plan) bool { return slices.Contains(t.Parts, n.Schema+"."+n.Relation) })
		if t.Name == c.err.TableName && !isInPlan {
			delete(c.reads, t)
		}
		if len(c.unindexedKeysOf(t)) > 0 {
			c.reads[t] = reads{max(c.reads[t].rows, t.Rows), max(c.reads[t].buffers, t.Pages)}
			c.isDeduced = true
		}
	}
}

// unindexedKeysOf returns the foreign keys of a table that have no index, and reference a table that the call has changed.
func (c *cost) unindexedKeysOf(t *table) []catalog.ForeignKey {
	return slices.DeleteFunc(slices.Clone(t.unindexedKeys), func(k catalog.ForeignKey) bool {
		return !slices.Contains(c.changed, k.Parent)
	})
}

// call runs a statement in a transaction that it rolls back. It returns an error only if the session fails.
func (r *run) call(ctx context.Context, sql, settings string) (*cost, error) {
	if _, err := r.session.Exec(ctx, beginSQL+settings); err != nil {
		return nil, err
	}
	before, err := catalog.Rows[counter](ctx, r.session, sqlFile("counters"))
	if err != nil {
		return nil, err
	}
	if _, err := r.session.Exec(ctx, fmt.Sprintf("SAVEPOINT call; SET LOCAL statement_timeout = %d",
		workload.ProbeTimeout.Milliseconds())); err != nil {
		return nil, err
	}

	c := &cost{sql: sql, reads: map[*table]reads{}}
	began := time.Now()
	c.plan, err = r.explain(ctx, "ANALYZE, TIMING OFF, ", sql)
	c.elapsed = time.Since(began)
	c.rows = int64(c.plan.Rows)
	if err != nil && !errors.As(err, &c.err) {
		return nil, err
	}

	if _, err := r.session.Exec(ctx, "ROLLBACK TO call"); err != nil {
		return nil, err
	}
	after, err := catalog.Rows[counter](ctx, r.session, sqlFile("counters"))
	if err != nil {
		return nil, err
	}
	if _, err := r.session.Exec(ctx, "ROLLBACK"); err != nil {
		return nil, err
	}
	r.addCounters(c, before, after)

	if c.err == nil {
		return c, nil
	}
	c.plan, err = r.estimate(ctx, sql, settings)
	if c.err.Code == sqlerr.QueryCanceled {
		c.err = nil
		c.timedOut = true
		c.rows = max(c.rows, int64(c.plan.PlanRows))
	}
	return c, err
}

func (r *run) addCounters(c *cost, before, after []counter) {
	earlier := map[uint32]counter{}
	for _, n := range before {
		earlier[n.OID] = n
	}

	var writes int64
	for _, n := range after {
		old := earlier[n.OID]
		t := r.tables[n.Table]
		if t == nil || n.Buffers == old.Buffers {
			continue
		}
		c.reads[t] = reads{c.reads[t].rows + n.RowsRead - old.RowsRead, c.reads[t].buffers + n.Buffers - old.Buffers}
		if n.Scans > old.Scans {
			c.indexes = append(c.indexes, n.Name)
		}
		if n.Writes > old.Writes {
			writes += n.Writes - old.Writes
			c.changed = append(c.changed, n.Table)
		}
	}
	c.rows = max(c.rows, writes)
}

// estimate plans a statement without running it. The plan is empty if the server rejects the statement.
func (r *run) estimate(ctx context.Context, sql, settings string) (statement.Plan, error) {
	timeout := fmt.Sprintf("SET LOCAL statement_timeout = %d;", workload.ProbeTimeout.Milliseconds())
	if _, err := r.session.Exec(ctx, beginSQL+timeout+settings); err != nil {
		return statement.Plan{}, err
	}
	plan, err := r.explain(ctx, "", sql)
	if _, isRejected := errors.AsType[*pgconn.PgError](err); err != nil && !isRejected {
		return plan, err
	}
	_, err = r.session.Exec(ctx, "ROLLBACK")
	return plan, err
}

func (r *run) explain(ctx context.Context, options, sql string) (statement.Plan, error) {
	result := r.session.PgConn().ExecParams(ctx, "EXPLAIN ("+options+"VERBOSE, FORMAT JSON) "+sql, nil, nil, nil, nil).Read()
	if result.Err != nil {
		return statement.Plan{}, result.Err
	}
	plans, _ := statement.ParsePlans(result.Rows[0][0])
	if len(plans) == 0 { // a rule has rewritten the statement to nothing
		return statement.Plan{}, nil
	}
	return plans[0], nil
}
