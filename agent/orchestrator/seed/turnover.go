package seed

import (
	"context"
	_ "embed" // how long rows are kept
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/types"

	"github.com/jackc/pgx/v5/pgconn"
)

// turnover is how the rows of a table are replaced until the horizon if they expire: the primary deletes them again
// while others come. Its number of rows tells nothing of that.
type turnover struct {
	rounds  float64 // how often all rows are replaced until then
	renewed int64   // the oldest rows, which others replace
	moved   bool    // or all rows have gone on in time, as none of today's is left then
	still   bool    // but for those that are being moved now, whose keys alone go on
	step    int64   // by how much their key has gone on
}

// turnOver lets tables whose rows expire look as they will at the horizon. Where half of today's rows or more are left
// by then, shrink and grow replace the others.
func (p *planner) turnOver(ctx context.Context) error {
	if !p.opts.To.After(p.opts.From) {
		return nil
	}
	p.progress.step("plan", "")
	var moving []*table
	for _, t := range p.shape.parentsFirst() {
		if t.n == 0 || !p.expires(t) {
			continue
		}
		if err := p.readRounds(ctx, t); err != nil {
			return fmt.Errorf("read how long %s keeps its rows: %w", t.label(), err)
		}
		switch {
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
		if err := p.moveOn(ctx, t); err != nil {
			return fmt.Errorf("move rows of %s on: %w", t.label(), err)
		}
		p.report.note(t, CheckNote, "its rows expire: those of today stand for those of the horizon, with later times")
	}
	return nil
}

// expires reports whether the primary deletes most rows of a table again.
func (p *planner) expires(t *table) bool {
	for name, place := range p.shape.loads {
		if place.root == t && p.opts.Expiring[name] {
			return true
		}
	}
	return false
}

// clock is the column that tells how old the rows are: when they were created or, if nothing does, when they end.
func (t *table) clock() *column {
	if t.time != nil && !t.time.touch {
		return t.time
	}
	i := slices.IndexFunc(t.columns, func(c *column) bool { return c.ahead })
	if i < 0 {
		return nil
	}
	return t.columns[i]
}

//go:embed sql/lifetime.sql
var lifetimeSQL string

// readRounds finds out how often a table's rows are replaced. One without times follows its parents.
func (p *planner) readRounds(ctx context.Context, t *table) error {
	c := t.clock()
	if c == nil {
		for _, f := range t.fks {
			t.rounds = max(t.rounds, f.parent.rounds)
		}
		return nil
	}
	var kept *float64
	if err := p.db.scan(ctx, &kept, lifetimeSQL, c.timestamp("t."+quote(c.name)), p.sample(t), p.now(t)); err != nil {
		return err
	}
	if kept != nil {
		t.rounds = p.opts.To.Sub(p.opts.From).Seconds() / *kept
	}
	return nil
}

// canRenew reports whether grow can make rows with times up to the horizon.
func (p *planner) canRenew(t *table) bool {
	if t.time == nil {
		return t.clock() == nil && len(t.exclusions) == 0
	}
	_, end, partitioned := t.lastRange()
	return len(t.exclusions) == 0 &&
		(!partitioned || t.time.name != t.partitionColumn() || end > p.opts.To.UTC().Format(time.DateTime))
}

// canMove tries whether the youngest rows could be dated at the horizon: a check or a missing partition may prevent it.
func (p *planner) canMove(ctx context.Context, t *table) bool {
	if t.clock() == nil && !slices.ContainsFunc(t.fks, func(f *foreignKey) bool { return f.parent.moved }) {
		return false
	}
	for _, child := range p.shape.tables {
		for _, f := range child.fks { // whose rows would have to go along
			if f.parent == t && !p.expires(child) && slices.ContainsFunc(f.refColumns, func(c string) bool {
				return timed(t.column(c)) || t.column(c).ticks > 0
			}) {
				return false
			}
		}
	}
	t.moved = true
	order := ""
	if c := t.clock(); c != nil {
		order = " ORDER BY " + quote(c.name) + " DESC NULLS LAST"
	}
	names, values := p.later(t)
	err := p.db.exec(ctx, fmt.Sprintf("BEGIN; INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE "+
		"SELECT %s FROM (SELECT * FROM %s%s LIMIT 1000) d; ROLLBACK", t.ident(), names, values, t.from(), order))
	if e := (*pgconn.PgError)(nil); errors.As(err, &e) {
		_ = p.db.exec(ctx, "ROLLBACK")
		p.report.note(t, CheckNote, "its rows expire but keep their times: %s", restore.Reason(e))
	}
	t.moved = err == nil
	return t.moved
}

// planStep plans how far the key of a moved table goes on: by as many numbers as its rows have, in each round. It stays
// if rows refer to it that do not move.
func (p *planner) planStep(ctx context.Context, t *table) error {
	k := t.counter()
	if k == nil || k.name == t.partitionColumn() || slices.ContainsFunc(p.shape.tables, func(u *table) bool { return u.holds(t, k) }) {
		return nil
	}
	var low, high int64
	if err := p.db.QueryRow(ctx, fmt.Sprintf("SELECT min(%s), max(%[1]s) FROM %s", quote(k.name), t.from())).
		Scan(&low, &high); err != nil || low < 0 {
		return err
	}
	step := t.rounds * (float64(high-low) + 1)
	if float64(high)+step > float64(highest(k)) {
		p.report.note(t, CheckKey, "%s runs out before the horizon (%d of %d used)", k.name, high, highest(k))
		return nil
	}
	for _, u := range p.shape.tables {
		for _, f := range u.fks { // a reference can have a smaller type than the key
			if f.parent == t && float64(high)+step > float64(highest(u.column(f.columns[0]))) {
				return nil
			}
		}
	}
	t.step = int64(step)
	return nil
}

// counter is a primary key that is one number.
func (t *table) counter() *column {
	k := t.primaryKey()
	if k == nil || t.reference(k.name) != nil || !integer(k) {
		return nil
	}
	return k
}

// holds reports whether the rows of a table refer to another one in a way that its key cannot go on: they stay
// themselves, a column refers to two tables, or its name is all that tells of a reference.
func (t *table) holds(parent *table, k *column) bool {
	for _, f := range t.fks {
		shared := slices.ContainsFunc(f.columns, func(c string) bool { return t.reference(c) != f })
		if f.parent == parent && (!t.moved || shared || f.tag != "") {
			return true
		}
	}
	return slices.ContainsFunc(t.columns, func(c *column) bool {
		return integer(c) && t.reference(c.name) == nil &&
			(strings.HasSuffix(c.name, "_"+k.name) || t != parent && c.name == k.name && k.name != "id")
	})
}

// later is the SQL of the columns of row d when it is dated at the horizon.
func (p *planner) later(t *table) (names, values string) {
	var columns, all []string
	for _, c := range t.columns {
		if !c.generated {
			columns, all = append(columns, quote(c.name)), append(all, p.laterValue(t, c))
		}
	}
	return strings.Join(columns, ", "), strings.Join(all, ", ")
}

// laterValue is that of one column. A reference goes where the key goes.
func (p *planner) laterValue(t *table, c *column) string {
	own, typeName, ahead, still := "d."+quote(c.name), c.typeName, p.opts.To.Sub(p.opts.From), t.still
	for range p.shape.tables { // tables may refer to each other in a circle
		if f := t.reference(c.name); f != nil {
			t, c = f.parent, f.parent.column(f.refColumns[slices.Index(f.columns, c.name)])
		}
	}
	if !t.moved || t.reference(c.name) != nil || still && c != t.counter() {
		return own
	}
	if whole := ahead.Round(day); whole > 0 && (whole-ahead).Abs() <= time.Hour { // a day on which summer time begins or ends
		ahead = whole
	}
	days := int64(ahead / day)
	var moved string
	switch {
	case c == t.counter():
		moved = fmt.Sprintf("%s + %d", own, t.step)
	case c.pinned:
		return own
	case c.ticks > 0: // zero and less mean never
		moved = fmt.Sprintf("CASE WHEN %s > 0 THEN %[1]s + %d ELSE %[1]s END", own, int64(ahead.Seconds())*c.ticks)
	case c.base == types.Date: // a birthday stays
		moved = fmt.Sprintf("CASE WHEN NOT isfinite(%[1]s) THEN %[1]s WHEN abs(%[1]s - date %[2]s) < 400 "+
			"THEN %[1]s + %[3]d ELSE %[1]s END", own,
			literal(p.opts.From.UTC().Format(time.DateOnly)), days)
	case timed(c):
		moved = fmt.Sprintf("%s + interval %s", own, literal(fmt.Sprintf("%d seconds", int64(ahead.Seconds()))))
	case slices.Contains([]string{"daterange", "tsrange", "tstzrange"}, c.baseName):
		moved = fmt.Sprintf("foreshadow_seed.shift(%s, %d)", own, days)
	default:
		return own
	}
	return "(" + moved + ")::" + typeName
}

// A table's rows are moved in so many parts, or more so that none is larger. Each takes the room that the one before
// has left.
const (
	moves     = 16
	mostPages = 1 << 15
)

// moveOn dates all rows of a table at the horizon. Where a value cannot be moved, some rows go on in their keys only.
func (p *planner) moveOn(ctx context.Context, t *table) error {
	p.progress.step("plan", t.label())
	first, err := p.db.nextXID(ctx)
	if err != nil {
		return err
	}
	var pages int64
	if err := p.db.scan(ctx, &pages, "SELECT greatest(pg_relation_size(%s), (SELECT max(pg_relation_size(relid)) "+
		"FROM pg_partition_tree(%[1]s))) / current_setting('block_size')::bigint + 1", literal(t.ident())); err != nil {
		return err
	}
	names, values := p.later(t)
	t.still = true
	_, keys := p.later(t)
	var why *pgconn.PgError
	part := min(pages/moves, mostPages) + 1
	for page := int64(0); page < pages; page += part {
		move := func(values string) error {
			return p.db.exec(ctx, fmt.Sprintf("WITH d AS (DELETE FROM %s d WHERE ctid >= '(%d,0)' AND ctid < '(%d,0)' "+
				"AND xmin::text::bigint < %d RETURNING *) INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM d",
				t.from(), page, page+part, first, t.ident(), names, values))
		}
		err := move(values)
		if e := (*pgconn.PgError)(nil); errors.As(err, &e) {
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
