package seed

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/quote"
)

type grower struct {
	db       *session
	opts     Options
	shape    *shape
	report   *Report
	progress *progress
	indexer  *indexer // receives completed tables
}

func (g *grower) grow(ctx context.Context) error {
	ordered := g.shape.parentsFirst()
	for _, t := range ordered {
		if t.m > 0 {
			g.progress.step("grow", t.label())
			if err := g.growTable(ctx, t); err != nil {
				return fmt.Errorf("grow %s: %w", t.label(), err)
			}
			if err := g.dropMissingHeirs(ctx, t); err != nil {
				return err
			}
			t.grown = !t.failed
			g.progress.done.Add(t.m)
			g.progress.step("grow", t.label())
		}
		if !t.updated() {
			g.queueIndexes(t)
		}
	}

	for _, t := range slices.Backward(ordered) { // children first, because summaries can be nested
		if t.updated() {
			g.progress.step("grow", t.label())
			if err := g.update(ctx, t); err != nil {
				return fmt.Errorf("update %s: %w", t.label(), err)
			}
			g.queueIndexes(t)
		}
	}
	return nil
}

// queueIndexes leaves a table with excluded columns to validate, because its rows will be rewritten.
func (g *grower) queueIndexes(t *table) {
	if t.placeholders == nil {
		g.indexer.queue <- t
	}
}

func (f *foreignKey) on(parent, child string) string {
	return f.join(child, func(name string) string { return parent + "." + quote.Ident(name) })
}

// join is like on, with a function that returns the SQL for each parent column.
func (f *foreignKey) join(child string, parent func(column string) string) string {
	var parts []string
	for i, c := range f.columns {
		key := parent(f.refColumns[i])
		if f.asText {
			key += "::text"
		}
		parts = append(parts, fmt.Sprintf("%s = %s.%s", key, child, quote.Ident(c)))
	}
	return strings.Join(parts, " AND ") + f.tagged(child)
}

// tagged returns the additional condition of a polymorphic reference, with a leading AND.
func (f *foreignKey) tagged(child string) string {
	if f.tag == "" {
		return ""
	}
	return fmt.Sprintf(" AND %s.%s::text = %s", child, quote.Ident(f.tag), quote.Literal(f.tagValue))
}

// untagged returns the reference without its condition, for rows that are known to meet it.
func (f *foreignKey) untagged() *foreignKey {
	return &foreignKey{columns: f.columns, refColumns: f.refColumns, asText: f.asText}
}

// growTable adds a table's new rows. If they violate a check, it retries with rows that are closer to their donors.
func (g *grower) growTable(ctx context.Context, t *table) error {
	if err := g.movePaths(ctx, t); err != nil {
		return fmt.Errorf("prepare paths: %w", err)
	}
	const checkViolation = "23514"
	r := copies{t: t, active: t.active(), horizon: g.opts.To, dated: !t.moved, censored: true, secured: g.shape.secured}
	err := g.insert(ctx, r)
	if hasState(err, checkViolation) {
		r.censored = false
		err = g.insert(ctx, r)
	}

	if hasState(err, checkViolation) && r.dated && (t.time == nil || t.fresh[t.time.name] == nil) {
		reason := restore.Reason(serverError(err))
		r.dated = false
		if err = g.insert(ctx, r); err == nil {
			g.report.note(t, CheckNote, "new rows keep the times of their source rows because new times violate a check: %s",
				reason)
		}
	}
	if e := serverError(err); e != nil { // an error in one table must not stop the others
		g.report.note(t, CheckNote, "not grown: %s", restore.Reason(e))
		t.failed, err = true, nil
	}
	return err
}

// insert inserts the rows directly, or through a staging table if their keys need repair.
func (g *grower) insert(ctx context.Context, r copies) error {
	t := r.t
	list, values, rows := quote.List(t.stored(), (*column).ident), quote.List(t.stored(), r.value), r.from()
	if !t.staged && !t.expiresByAge {
		return g.db.execf(ctx, "INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM %s", t.ident(),
			list, values, rows)
	}

	sql := fmt.Sprintf(`DROP TABLE IF EXISTS %[1]s; CREATE UNLOGGED TABLE %[1]s (LIKE %[2]s INCLUDING CONSTRAINTS INCLUDING GENERATED);
		ALTER TABLE %[1]s ADD COLUMN "fs$j" bigint;
		INSERT INTO %[1]s (%[3]s, "fs$j") SELECT %[4]s, d."fs$j" FROM %[5]s`, t.stageName, t.ident(), list, values, rows)
	if err := g.db.exec(ctx, sql); err != nil {
		return err
	}

	if err := g.expire(ctx, t); err != nil {
		return err
	}
	if err := (&repairer{g.db, t, g.opts.RandomSeed, g.shape.secured, g.report}).repair(ctx); err != nil {
		return err
	}
	if err := g.followLineages(ctx, t); err != nil {
		return err
	}
	return g.db.execf(ctx, `INSERT INTO %s (%[2]s) OVERRIDING SYSTEM VALUE
		SELECT %[2]s FROM %s ORDER BY "fs$j"`, t.ident(), list, t.stageName)
}

// active returns the references that can be redirected to new parents, in a fixed order. Parents that are not inserted
// yet qualify only if none of them can be dropped later.
func (t *table) active() []*foreignKey {
	return filter(t.fks, func(f *foreignKey) bool {
		return !f.frozen && !f.parent.failed && (f.parent.grown || !f.parent.staged || t.computes(f))
	})
}

// computes reports whether a self-reference points to keys that can be computed, although the new rows are staged.
func (t *table) computes(f *foreignKey) bool {
	return f.parent == t && t.staged &&
		!slices.ContainsFunc(f.refColumns, func(c string) bool { return t.fresh[c] == nil }) &&
		!slices.ContainsFunc(t.keys, func(k *key) bool { return k.spare == nil && k.number == nil && t.dependent(k) })
}

// dependent reports whether a key's uniqueness depends on its foreign keys alone.
func (t *table) dependent(k *key) bool {
	own := func(c string) bool { return t.fresh[c] != nil }
	refers := func(c string) bool { return t.reference(c) != nil }
	return !slices.ContainsFunc(k.columns, own) && slices.ContainsFunc(k.columns, refers)
}

// shrinkRounds limits repeated deletes, which are needed when rows of a table reference each other.
const shrinkRounds = 10

// shrink deletes the oldest rows of tables that are projected to shrink or turn over, children first. Referenced rows
// are kept, as on the primary, and the report shows the difference.
func (g *grower) shrink(ctx context.Context) error {
	for _, t := range slices.Backward(g.shape.parentsFirst()) {
		for range shrinkRounds {
			excess := t.n - (t.target - t.renewed)
			if t.target < 0 || excess <= 0 || t.expiresByAge {
				break
			}
			g.progress.step("shrink", t.label())
			tag, err := g.db.Exec(ctx, g.deletion(t, excess))
			if err != nil {
				return fmt.Errorf("shrink %s: %w", t.label(), err)
			}
			t.n, t.shrunk = t.n-tag.RowsAffected(), t.shrunk || tag.RowsAffected() > 0
			if tag.RowsAffected() == 0 {
				break
			}
		}

		if t.renewed > 0 && t.shrunk { // so that new rows reuse the space
			if _, err := g.db.admin.Exec(ctx, "VACUUM "+t.ident()); err != nil {
				return fmt.Errorf("vacuum %s: %w", t.label(), err)
			}
		}
	}
	return nil
}

func (g *grower) deletion(t *table, excess int64) string {
	order, free := t.keyOrder(""), "true"
	if t.time != nil {
		order = "t." + t.time.ident() + " NULLS FIRST, " + order
	}
	for child, f := range g.shape.referencesTo(t) {
		refers := f.on("t", "c")
		if child == t { // a row may refer to itself
			refers += " AND (c.tableoid, c.ctid) <> (t.tableoid, t.ctid)"
		}
		free += fmt.Sprintf(" AND NOT EXISTS (SELECT FROM %s c WHERE %s)", child.from(), refers)
	}
	return fmt.Sprintf(`DELETE FROM %s x USING (SELECT t.tableoid AS o, t.ctid AS c FROM %[1]s t WHERE %s
		ORDER BY %s LIMIT %d) d WHERE x.tableoid = d.o AND x.ctid = d.c`, t.from(), free, order, excess)
}
