package generate

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// turnover describes how the rows of a table with expiring rows are replaced until the horizon. The primary deletes old
// rows as new ones arrive, so the row count does not show this.
type turnover struct {
	rounds   float64 // number of times that all rows are replaced
	renewed  int64   // number of oldest rows to replace
	keysOnly bool    // fallback for the current batch: shift only the keys
	step     int64   // offset added to the key; 1 for a key that contains a time

	highestKey int64 // before the offset was added

	// expiresByAge means that the remaining rows are chosen by their ages, after they have served as donors.
	expiresByAge bool
}

// mostlyDeleted is the share of deletions from which the deleted rows are taken to be the oldest.
const mostlyDeleted = 0.9

// turnoverPlanner decides what happens to expiring rows.
type turnoverPlanner struct {
	db     *dataset.Session
	opts   Options
	schema *plannedSchema
}

// turnOver plans the state of tables with expiring rows at the horizon. If at least half of today's rows remain, Shrink
// and Grow replace the rest. Otherwise all rows are shifted in time.
func (p *turnoverPlanner) turnOver(ctx context.Context) error {
	if !p.opts.To.After(p.opts.From) {
		return nil
	}

	p.db.Progress.Step("plan", "")
	var moving []*table
	for _, t := range p.schema.parentsFirst() {
		if t.Rows == 0 || !t.Expires() {
			continue
		}
		if err := p.readRounds(ctx, t); err != nil {
			return fmt.Errorf("estimate row lifetime of %s: %w", t.Label(), err)
		}

		switch {
		case p.canExpireByAge(t):
			if err := p.planExpiry(ctx, t); err != nil {
				return fmt.Errorf("count the young rows of %s: %w", t.Label(), err)
			}
		case t.DeletedShare < mostlyDeleted:
			t.rounds = 0
		case t.rounds > 0.5:
			if p.canMove(ctx, t) {
				moving = append(moving, t)
			}
		case t.rounds > 0 && p.canRenew(t):
			if t.Target < 0 {
				t.Target = t.Rows
			}
			t.renewed = int64(math.Round(t.rounds * float64(t.Target)))
		}
	}

	for _, t := range moving {
		if err := p.planStep(ctx, t); err != nil {
			return fmt.Errorf("read keys of %s: %w", t.Label(), err)
		}
	}

	for _, t := range moving {
		if err := p.shiftRows(ctx, t); err != nil {
			return fmt.Errorf("shift rows of %s: %w", t.Label(), err)
		}
		p.db.Notef(t, "its rows expire: those of today stand for those of the horizon, with later times")
	}
	return nil
}

// clock returns the column that indicates a row's age: the creation time, or else an expiry time.
func (t *table) clock() *dataset.Column {
	if t.HasCreationTime() {
		return t.Time
	}
	return dataset.Find(t.Columns, func(c *dataset.Column) bool { return c.Ahead })
}

// readRounds determines how often a table's rows are replaced. A table without times follows its parents.
func (p *turnoverPlanner) readRounds(ctx context.Context, t *table) error {
	c := t.clock()
	if c == nil {
		for _, f := range t.fks {
			t.rounds = max(t.rounds, f.parent.rounds)
		}
		return nil
	}

	query := quote.Fill(sqlFile("lifetime"), quote.Fields{
		"time":   c.Timestamp("t." + c.Ident()),
		"sample": t.Sample(),
		"now":    p.opts.now(t),
	})
	var kept *float64
	if err := p.db.Scan(ctx, query, &kept); err != nil {
		return err
	}
	if kept != nil {
		t.rounds = p.opts.untilHorizon().Seconds() / *kept
	}
	return nil
}

// canRenew reports whether Grow can generate rows with times up to the horizon.
func (p *turnoverPlanner) canRenew(t *table) bool {
	if p.schema.Secured { // no rows may be deleted; see SetTargets
		return false
	}
	if t.Time == nil {
		return t.clock() == nil && len(t.Exclusions) == 0
	}
	_, end, partitioned := t.LastRange()
	return len(t.Exclusions) == 0 &&
		(!partitioned || t.Time.Name != t.PartitionColumn() || end > p.opts.To.UTC().Format(time.DateTime))
}

// canMove tests whether the youngest rows can be shifted to the horizon. A check constraint or a missing partition may
// prevent it.
func (p *turnoverPlanner) canMove(ctx context.Context, t *table) bool {
	if t.clock() == nil && !slices.ContainsFunc(t.fks, func(f *foreignKey) bool { return f.parent.Moved }) {
		return false
	}

	for child, f := range p.schema.referencesTo(t) { // the child's rows would have to be shifted too
		refersToTime := slices.ContainsFunc(f.RefColumns, func(c string) bool { return t.Column(c).HoldsTime() })
		if child.DeletedShare < mostlyDeleted && refersToTime {
			return false
		}
	}

	t.Moved = true
	order := ""
	if c := t.clock(); c != nil {
		order = " ORDER BY " + c.Ident() + " DESC NULLS LAST"
	}

	names, values := p.shiftedRow(t)
	statement := quote.Fill("BEGIN; INSERT INTO {target} ({columns}) OVERRIDING SYSTEM VALUE "+
		"SELECT {values} FROM (SELECT * FROM {table}{order} LIMIT 1000) d; ROLLBACK",
		quote.Fields{"target": t.Ident(), "columns": names, "values": values, "table": t, "order": order})
	err := p.db.Run(ctx, statement)
	if e := dataset.ServerError(err); e != nil {
		_ = p.db.Run(ctx, "ROLLBACK")
		p.db.Notef(t, "its rows expire but keep their times: %s", restore.Reason(e))
	}
	t.Moved = err == nil
	return t.Moved
}

// planStep plans the key offset of a shifted table: its key range times the number of rounds. The key is unchanged if
// unshifted rows refer to it.
func (p *turnoverPlanner) planStep(ctx context.Context, t *table) error {
	k := t.counter()
	if k == nil || k.Name == t.PartitionColumn() ||
		slices.ContainsFunc(p.schema.tables, func(u *table) bool { return u.pinsKey(t, k) }) {
		return nil
	}

	if k.Form.Clock != nil {
		t.step = 1
		return nil
	}

	var low, high int64
	query := fmt.Sprintf("SELECT min(%s), max(%s) FROM %s", k, k, t)
	if err := p.db.Scan(ctx, query, &low, &high); err != nil || low < 0 {
		return err
	}

	step := t.rounds * (float64(high-low) + 1)
	if float64(high)+step > float64(maxValue(k)) {
		p.db.Reportf(t, fidelity.CheckKey, "%s runs out before the horizon (%d of %d used)", k.Name, high, maxValue(k))
		return nil
	}

	for child, f := range p.schema.referencesTo(t) { // a reference can have a smaller type than the key
		if float64(high)+step > float64(maxValue(child.Column(f.Columns[0]))) {
			return nil
		}
	}
	t.step = int64(step)
	t.highestKey = high
	return nil
}

// counter returns the column of a primary key that is an integer or contains a time, or nil.
func (t *table) counter() *dataset.Column {
	k := t.PrimaryKey()
	if k == nil || t.reference(k.Name) != nil || (!k.IsInteger() && k.Form.Clock == nil) {
		return nil
	}
	return k
}

// pinsKey reports whether t prevents shifting the key k of parent. That is the case if t is not shifted, if its column
// refers to two tables, or if only a column name suggests the reference.
func (t *table) pinsKey(parent *table, k *dataset.Column) bool {
	for _, f := range t.fks {
		shared := slices.ContainsFunc(f.Columns, func(c string) bool { return t.reference(c) != f })
		if f.parent == parent && (!t.Moved || shared || f.Tag != "" || f.AsText) {
			return true
		}
	}
	return slices.ContainsFunc(t.Columns, func(c *dataset.Column) bool {
		namesKey := strings.HasSuffix(c.Name, "_"+k.Name) || (t != parent && c.Name == k.Name && k.Name != "id")
		return namesKey && (c.IsInteger() || c.Base == k.Base) && t.reference(c.Name) == nil
	})
}

// shiftedRow returns the column names and the SQL values of row d, shifted to the horizon.
func (p *turnoverPlanner) shiftedRow(t *table) (names, values string) {
	shifted := func(c *dataset.Column) string { return p.shiftedValue(t, c) }
	return t.StoredList(), quote.List(t.Stored(), shifted)
}

// shiftedValue returns the shifted value of one column. A foreign key is shifted like the key that it refers to.
func (p *turnoverPlanner) shiftedValue(t *table, c *dataset.Column) string {
	own := "d." + c.Ident()
	typeName := c.TypeName
	ahead := p.opts.untilHorizon()
	still := t.keysOnly
	for range p.schema.tables { // bounded, because references may form a cycle
		if f := t.reference(c.Name); f != nil && !f.AsText {
			t = f.parent
			c = f.Referenced(c.Name)
		}
	}

	if !t.Moved || t.reference(c.Name) != nil || (still && c != t.counter()) {
		return own
	}
	if whole := ahead.Round(day); whole > 0 && (whole-ahead).Abs() <= time.Hour { // ignore a daylight saving time change
		ahead = whole
	}

	days := int64(ahead / day)
	var moved string
	switch {
	case c == t.counter() && t.step == 0:
		return own
	case c == t.counter() && c.Form.Clock != nil:
		moved = (&uniqueValues{column: c, form: c.Form}).laterKey(own, ahead.Seconds())
	case c == t.counter():
		moved = fmt.Sprintf("%s + %d", own, t.step)
	case c.Pinned:
		return own
	case c.Part != nil:
		moved = c.PartOf("d", p.shiftedValue(t, c.Part.Source))
	case c.Ticks > 0:
		moved = shiftRealTime(c, own, "+", int64(ahead.Seconds())*c.Ticks)
	case c.Base == types.Date: // do not shift distant dates, such as birthdays
		moved = quote.Fill("CASE WHEN NOT isfinite({date}) THEN {date} WHEN abs({date} - date {today}) < 400 "+
			"THEN {date} + {days} ELSE {date} END", quote.Fields{
			"date":  own,
			"today": quote.Literal(p.opts.From.UTC().Format(time.DateOnly)),
			"days":  days,
		})
	case c.IsTime():
		moved = shiftRealTime(c, own, "+", dataset.Interval(ahead.Truncate(time.Second)))
	case timeRangeBounds[c.BaseName] != "":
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
func (p *turnoverPlanner) shiftRows(ctx context.Context, t *table) error {
	p.db.Progress.Step("plan", t.Label())
	first, err := p.db.NextXID(ctx)
	if err != nil {
		return err
	}

	query := quote.Fill("SELECT greatest(pg_relation_size({table}), (SELECT max(pg_relation_size(relid)) "+
		"FROM pg_partition_tree({table}))) / current_setting('block_size')::bigint + 1",
		quote.Fields{"table": quote.Literal(t.Ident())})
	var pages int64
	if err := p.db.Scan(ctx, query, &pages); err != nil {
		return err
	}

	names, values := p.shiftedRow(t)
	t.keysOnly = true
	_, keys := p.shiftedRow(t)
	var why *pgconn.PgError
	part := min(pages/shiftBatches, maxBatchPages) + 1
	for page := int64(0); page < pages; page += part {
		move := func(values string) error {
			return p.db.Run(ctx, quote.Fill("WITH d AS (DELETE FROM {table} d WHERE ctid >= '({first_page},0)' "+
				"AND ctid < '({end_page},0)' AND xmin::text::bigint < {xid} RETURNING *) "+
				"INSERT INTO {target} ({columns}) OVERRIDING SYSTEM VALUE SELECT {values} FROM d", quote.Fields{
				"table":      t,
				"first_page": page,
				"end_page":   page + part,
				"xid":        first,
				"target":     t.Ident(),
				"columns":    names,
				"values":     values,
			}))
		}
		err := move(values)
		if e := dataset.ServerError(err); e != nil {
			why = e
			err = move(keys)
		}
		if err != nil {
			return err
		}
		if _, err := p.db.Admin.Exec(ctx, "VACUUM "+t.Ident()); err != nil {
			return err
		}
	}

	if why != nil {
		p.db.Notef(t, "some of its rows keep their times: %s", restore.Reason(why))
	}
	return nil
}
