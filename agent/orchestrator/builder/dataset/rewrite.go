package dataset

import (
	"cmp"
	"context"
	"fmt"

	"golang.org/x/sync/semaphore"

	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/sql/quote"
)

// RewriteSpace limits the tables that are rewritten at once to the size of the largest. A plan's peak size assumes that.
type RewriteSpace struct{ free *semaphore.Weighted }

// NewRewriteSpace needs the tables' estimates.
func NewRewriteSpace(tables []*Table) RewriteSpace {
	var largest int64
	for _, t := range tables {
		largest = max(largest, t.Estimate.Bytes)
	}
	return RewriteSpace{semaphore.NewWeighted(largest)}
}

// Reserve waits until a table may be rewritten.
func (s RewriteSpace) Reserve(ctx context.Context, t *Table) (release func(), err error) {
	return func() { s.free.Release(t.Estimate.Bytes) }, s.free.Acquire(ctx, t.Estimate.Bytes)
}

// InPlace preserves the physical order of the rows t.
const InPlace = " ORDER BY t.tableoid, t.ctid"

// ValueOf returns the SQL for a column in values, or else for its current value in row t.
func ValueOf(values map[*Column]string, c *Column) string { return cmp.Or(values[c], "t."+c.Ident()) }

// Rewrite recreates a table's rows t with new values in some columns. clauses holds the joins and the order. An UPDATE
// would reorder the rows and leave dead rows, whose number must match the primary's instead. If a new value violates a
// constraint, Rewrite changes nothing, reports the consequence and returns false.
func (s *Session) Rewrite(ctx context.Context, t *Table, values map[*Column]string, clauses,
	consequence string) (bool, error) {
	release, err := s.Space.Reserve(ctx, t)
	if err != nil {
		return false, err
	}
	defer release()

	err = s.StageRewrite(ctx, t, values, clauses)
	if CausedByRow(err) {
		s.Reportf(t, fidelity.CheckRule, "%s: %s", consequence, Reason(err))
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, s.FinishRewrite(ctx, t)
}

// StageRewrite is the first half of Rewrite. It computes the rows, and leaves the table unchanged.
func (s *Session) StageRewrite(ctx context.Context, t *Table, values map[*Column]string, clauses string) error {
	list := t.StoredList()
	expressions := quote.List(t.Stored(), func(c *Column) string { return "(" + ValueOf(values, c) + ")::" + c.TypeName })
	return s.Run(ctx, quote.Fill(`CREATE UNLOGGED TABLE {staged}
			(LIKE {definition} INCLUDING CONSTRAINTS INCLUDING GENERATED INCLUDING COMPRESSION, "fs$new" boolean);
		INSERT INTO {staged} ({columns}, "fs$new") SELECT {values}, {is_new} FROM {table} t{clauses}`,
		quote.Fields{
			"staged":     t.Support("rewritten"),
			"definition": t.Ident(),
			"columns":    list,
			"values":     expressions,
			"is_new":     t.IsNew("t"),
			"table":      t,
			"clauses":    clauses,
		}))
}

// FinishRewrite replaces the table's rows with the staged ones. New rows remain recognizable by IsNew.
func (s *Session) FinishRewrite(ctx context.Context, t *Table) (err error) {
	staged := t.Support("rewritten")
	insert := quote.Fill(`INSERT INTO {table} ({columns}) OVERRIDING SYSTEM VALUE SELECT {columns} FROM {staged} WHERE`,
		quote.Fields{"table": t.Ident(), "columns": t.StoredList(), "staged": staged})
	// The first TRUNCATE frees the old file immediately. The second lets the INSERT skip WAL.
	for _, sql := range []string{"TRUNCATE " + t.From(), fmt.Sprintf(`TRUNCATE %s; %s NOT "fs$new"`, t, insert)} {
		if err := s.Run(ctx, sql); err != nil {
			return err
		}
	}
	if t.FirstXID, err = s.NextXID(ctx); err != nil {
		return err
	}
	return s.Run(ctx, insert+` "fs$new"; DROP TABLE `+staged)
}
