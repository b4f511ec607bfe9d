package seed

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// turnover describes how the rows of a table with expiring rows are replaced until the horizon. The primary deletes old
// rows as new ones arrive, so the row count does not show this.
type turnover struct {
	deleted  float64 // see Options.Deleted
	rounds   float64 // number of times that all rows are replaced
	renewed  int64   // number of oldest rows to replace
	moved    bool    // all rows are shifted in time instead, because few of today's would remain
	keysOnly bool    // fallback for the current batch: shift only the keys
	step     int64   // offset added to the key

	// expiresByAge means that the remaining rows are chosen by their ages, after they have served as donors.
	expiresByAge bool
}

// mostlyDeleted is the share of deletions from which the deleted rows are taken to be the oldest.
const mostlyDeleted = 0.9

// turnOver plans the state of tables with expiring rows at the horizon. If at least half of today's rows remain, shrink
// and grow replace the rest. Otherwise all rows are shifted in time.
func (p *planner) turnOver(ctx context.Context) error {
	if !p.opts.To.After(p.opts.From) {
		return nil
	}
	p.progress.step("plan", "")
	var moving []*table
	for _, t := range p.shape.parentsFirst() {
		if t.n == 0 || !t.expires() {
			continue
		}
		if err := p.readRounds(ctx, t); err != nil {
			return fmt.Errorf("estimate row lifetime of %s: %w", t.label(), err)
		}

		switch {
		case p.canExpireByAge(t):
			if err := p.planExpiry(ctx, t); err != nil {
				return fmt.Errorf("count the young rows of %s: %w", t.label(), err)
			}
		case t.deleted < mostlyDeleted:
			t.rounds = 0
		case t.rounds > 0.5:
			if p.canMove(ctx, t) {
				moving = append(moving, t)
			}
		case t.rounds > 0 && p.canRenew(t):
			if t.target < 0 {
				t.target = t.n
			}
			t.renewed = int64(math.Round(t.rounds * float64(t.target)))
		}
	}

	for _, t := range moving {
		if err := p.planStep(ctx, t); err != nil {
			return fmt.Errorf("read keys of %s: %w", t.label(), err)
		}
	}

	for _, t := range moving {
		if err := p.shiftRows(ctx, t); err != nil {
			return fmt.Errorf("shift rows of %s: %w", t.label(), err)
		}
		p.report.note(t, CheckNote, "its rows expire: those of today stand for those of the horizon, with later times")
	}
	return nil
}

// expires reports whether the primary eventually deletes most rows of a table.
func (t *table) expires() bool { return t.deleted >= 0.5 }

// clock returns the column that indicates a row's age: the creation time, or else an expiry time.
func (t *table) clock() *column {
	if t.created() {
		return t.time
	}
	return find(t.columns, func(c *column) bool { return c.ahead })
}

// readRounds determines how often a table's rows are replaced. A table without times follows its parents.
func (p *planner) readRounds(ctx context.Context, t *table) error {
	c := t.clock()
	if c == nil {
		for _, f := range t.fks {
			t.rounds = max(t.rounds, f.parent.rounds)
		}
		return nil
	}
	var kept *float64
	if err := p.db.scan(ctx, &kept, sqlFile("lifetime"), c.timestamp("t."+c.ident()), p.opts.sample(t),
		p.opts.now(t)); err != nil {
		return err
	}
	if kept != nil {
		t.rounds = p.opts.To.Sub(p.opts.From).Seconds() / *kept
	}
	return nil
}

// canRenew reports whether grow can generate rows with times up to the horizon.
func (p *planner) canRenew(t *table) bool {
	if p.shape.secured { // no rows may be deleted; see count
		return false
	}
	if t.time == nil {
		return t.clock() == nil && len(t.exclusions) == 0
	}
	_, end, partitioned := t.lastRange()
	return len(t.exclusions) == 0 &&
		(!partitioned || t.time.name != t.partitionColumn() || end > p.opts.To.UTC().Format(time.DateTime))
}

// canMove tests whether the youngest rows can be shifted to the horizon. A check constraint or a missing partition may
// prevent it.
func (p *planner) canMove(ctx context.Context, t *table) bool {
	if t.clock() == nil && !slices.ContainsFunc(t.fks, func(f *foreignKey) bool { return f.parent.moved }) {
		return false
	}
	for child, f := range p.shape.referencesTo(t) { // the child's rows would have to be shifted too
		if child.deleted < mostlyDeleted && slices.ContainsFunc(f.refColumns, func(c string) bool {
			return timed(t.column(c)) || t.column(c).ticks > 0
		}) {
			return false
		}
	}

	t.moved = true
	order := ""
	if c := t.clock(); c != nil {
		order = " ORDER BY " + c.ident() + " DESC NULLS LAST"
	}

	names, values := p.shiftedRow(t)
	err := p.db.execf(ctx, "BEGIN; INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE "+
		"SELECT %s FROM (SELECT * FROM %s%s LIMIT 1000) d; ROLLBACK", t.ident(), names, values, t.from(), order)
	if e := serverError(err); e != nil {
		_ = p.db.exec(ctx, "ROLLBACK")
		p.report.note(t, CheckNote, "its rows expire but keep their times: %s", restore.Reason(e))
	}
	t.moved = err == nil
	return t.moved
}

// planStep plans the key offset of a shifted table: its key range times the number of rounds. The key is unchanged if
// unshifted rows refer to it.
func (p *planner) planStep(ctx context.Context, t *table) error {
	k := t.counter()
	if k == nil || k.name == t.partitionColumn() || slices.ContainsFunc(p.shape.tables, func(u *table) bool { return u.pinsKey(t, k) }) {
		return nil
	}
	var low, high int64
	if err := p.db.row(ctx, "SELECT min(%s), max(%[1]s) FROM %s", k.ident(), t.from()).
		Scan(&low, &high); err != nil || low < 0 {
		return err
	}
	step := t.rounds * (float64(high-low) + 1)
	if float64(high)+step > float64(maxValue(k)) {
		p.report.note(t, CheckKey, "%s runs out before the horizon (%d of %d used)", k.name, high, maxValue(k))
		return nil
	}
	for child, f := range p.shape.referencesTo(t) { // a reference can have a smaller type than the key
		if float64(high)+step > float64(maxValue(child.column(f.columns[0]))) {
			return nil
		}
	}
	t.step = int64(step)
	return nil
}

// counter returns the column of an integer primary key, or nil.
func (t *table) counter() *column {
	k := t.primaryKey()
	if k == nil || t.reference(k.name) != nil || !integer(k) {
		return nil
	}
	return k
}

// pinsKey reports whether t prevents shifting the key k of parent. That is the case if t is not shifted, if its column
// refers to two tables, or if only a column name suggests the reference.
func (t *table) pinsKey(parent *table, k *column) bool {
	for _, f := range t.fks {
		shared := slices.ContainsFunc(f.columns, func(c string) bool { return t.reference(c) != f })
		if f.parent == parent && (!t.moved || shared || f.tag != "" || f.asText) {
			return true
		}
	}
	return slices.ContainsFunc(t.columns, func(c *column) bool {
		return integer(c) && t.reference(c.name) == nil &&
			(strings.HasSuffix(c.name, "_"+k.name) || t != parent && c.name == k.name && k.name != "id")
	})
}

// shiftedRow returns the column names and the SQL values of row d, shifted to the horizon.
func (p *planner) shiftedRow(t *table) (names, values string) {
	shifted := func(c *column) string { return p.shiftedValue(t, c) }
	return quote.List(t.stored(), (*column).ident), quote.List(t.stored(), shifted)
}

// shiftedValue returns the shifted value of one column. A foreign key is shifted like the key that it refers to.
func (p *planner) shiftedValue(t *table, c *column) string {
	own, typeName, ahead, still := "d."+c.ident(), c.typeName, p.opts.To.Sub(p.opts.From), t.keysOnly
	for range p.shape.tables { // bounded, because references may form a cycle
		if f := t.reference(c.name); f != nil && !f.asText {
			t, c = f.parent, f.parent.column(f.refColumns[slices.Index(f.columns, c.name)])
		}
	}

	if !t.moved || t.reference(c.name) != nil || still && c != t.counter() {
		return own
	}
	if whole := ahead.Round(day); whole > 0 && (whole-ahead).Abs() <= time.Hour { // ignore a daylight saving time change
		ahead = whole
	}

	days := int64(ahead / day)
	var moved string
	switch {
	case c == t.counter():
		moved = fmt.Sprintf("%s + %d", own, t.step)
	case c.pinned:
		return own
	case c.part != nil:
		moved = c.partOf("d", p.shiftedValue(t, c.part.source))
	case c.ticks > 0:
		moved = fmt.Sprintf("CASE WHEN %s THEN %s + %d ELSE %[2]s END", c.isRealTime(own), own,
			int64(ahead.Seconds())*c.ticks)
	case c.base == types.Date: // do not shift distant dates, such as birthdays
		moved = fmt.Sprintf("CASE WHEN NOT isfinite(%[1]s) THEN %[1]s WHEN abs(%[1]s - date %[2]s) < 400 "+
			"THEN %[1]s + %[3]d ELSE %[1]s END", own,
			quote.Literal(p.opts.From.UTC().Format(time.DateOnly)), days)
	case timed(c):
		moved = fmt.Sprintf("CASE WHEN %s THEN %s + %s ELSE %[2]s END", c.isRealTime(own), own,
			interval(ahead.Truncate(time.Second)))
	case slices.Contains([]string{"daterange", "tsrange", "tstzrange"}, c.baseName):
		moved = fmt.Sprintf("foreshadow_seed.shift(%s, %d)", own, days)
	default:
		return own
	}
	return "(" + moved + ")::" + typeName
}

// A table is shifted in at least shiftBatches batches of at most maxBatchPages pages. Each batch reuses the space that
// the previous one freed.
const (
	shiftBatches  = 16
	maxBatchPages = 1 << 15
)

// shiftRows shifts all rows of a table to the horizon. In a batch where that fails, only the keys are shifted.
func (p *planner) shiftRows(ctx context.Context, t *table) error {
	p.progress.step("plan", t.label())
	first, err := p.db.nextXID(ctx)
	if err != nil {
		return err
	}
	var pages int64
	if err := p.db.scan(ctx, &pages, "SELECT greatest(pg_relation_size(%s), (SELECT max(pg_relation_size(relid)) "+
		"FROM pg_partition_tree(%[1]s))) / current_setting('block_size')::bigint + 1", quote.Literal(t.ident())); err != nil {
		return err
	}

	names, values := p.shiftedRow(t)
	t.keysOnly = true
	_, keys := p.shiftedRow(t)
	var why *pgconn.PgError
	part := min(pages/shiftBatches, maxBatchPages) + 1
	for page := int64(0); page < pages; page += part {
		move := func(values string) error {
			return p.db.execf(ctx, "WITH d AS (DELETE FROM %s d WHERE ctid >= '(%d,0)' AND ctid < '(%d,0)' "+
				"AND xmin::text::bigint < %d RETURNING *) INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM d",
				t.from(), page, page+part, first, t.ident(), names, values)
		}
		err := move(values)
		if e := serverError(err); e != nil {
			why, err = e, move(keys)
		}
		if err != nil {
			return err
		}
		if _, err := p.db.admin.Exec(ctx, "VACUUM "+t.ident()); err != nil {
			return err
		}
	}

	if why != nil {
		p.report.note(t, CheckNote, "some of its rows keep their times: %s", restore.Reason(why))
	}
	return nil
}
