package seed

import (
	"context"
	"fmt"

	"foreshadow/sql/quote"
)

// datePart describes an integer column that repeats a field of a time in its row, such as the month.
type datePart struct {
	field  string
	source *column
}

// readCalendars finds the columns that depend on the calendar. It must run before any time is moved.
func (p *planner) readCalendars(ctx context.Context) error {
	for _, t := range p.shape.tables {
		t.n = t.source
	}
	changing := filter(p.shape.tables, func(t *table) bool {
		return t.n >= minAgedRows && (p.opts.Backdate > 0 || p.opts.To.After(p.opts.From) && p.changes(t))
	})
	return p.eachInAnyOrder(ctx, changing, func(ctx context.Context, p *planner, t *table) error {
		return p.inspector.tolerate(t, runSteps(ctx, t, p.readDateParts, p.reportMonthStarts))
	})
}

func (p *planner) readDateParts(ctx context.Context, t *table) error {
	for _, c := range filter(t.stored(), integer) {
		part, err := p.findDatePart(ctx, t, c)
		switch {
		case err != nil:
			return err
		case part == nil:
		case p.shape.secured || c.inView || !t.updatable(c) || t.inPredicate(c):
			p.report.note(t, CheckRule, "%s does not follow %s, because a key, policy or view may depend on it",
				c.name, part.source.name)
		default:
			c.part = part
			p.report.note(t, CheckDerived, "%s is the %s of %s", c.name, part.field, part.source.name)
		}
	}
	return nil
}

// findDatePart returns the field that a column's name suggests and its values match best, or nil. A constant may match
// by chance, like a term of 12 months in December, unless it is a year.
func (p *planner) findDatePart(ctx context.Context, t *table, c *column) (best *datePart, err error) {
	bestShare := float64(matchThreshold)
	for _, field := range []string{"year", "quarter", "month", "week", "day"} {
		if !containsAny(c.name, field) {
			continue
		}
		for _, source := range filter(t.stored(), timed) {
			var share float64
			var varies bool
			if err := p.db.row(ctx, `SELECT coalesce(avg((%s = date_part('%s', %s))::integer), 0)::float8,
				(min(%[1]s) < max(%[1]s)) IS TRUE FROM %[4]s`, c.ident(), field, source.ident(), p.opts.sample(t)).
				Scan(&share, &varies); err != nil {
				return nil, err
			}
			if share > bestShare && (varies || field == "year") {
				best, bestShare = &datePart{field, source}, share
			}
		}
	}
	return best, nil
}

// partOf returns SQL for a date part of a row whose time has moved.
func (c *column) partOf(row, moved string) string {
	return fmt.Sprintf("CASE WHEN %s.%s > 0 AND isfinite(%[1]s.%[3]s) THEN date_part(%s, %s)::integer ELSE %[1]s.%[2]s END",
		row, c.ident(), c.part.source.ident(), quote.Literal(c.part.field), moved)
}

// reportMonthStarts names the times that stand for months. Moving them by months would separate them from other times.
func (p *planner) reportMonthStarts(ctx context.Context, t *table) error {
	for _, c := range filter(t.stored(), timed) {
		var monthly bool // a local midnight is up to 14 hours before that of UTC
		if err := p.db.scan(ctx, &monthly, `SELECT CASE
			WHEN EXISTS (SELECT FROM %s WHERE date_part('day', %s + interval '14 hours') <> 1) THEN false
			ELSE (SELECT max(%[2]s) > min(%[2]s) + interval '1 day' FROM %[1]s) IS TRUE END`,
			p.opts.sample(t), c.ident()); err != nil {
			return err
		}
		if monthly {
			p.report.note(t, CheckRule, "%s may no longer be the first day of a month, because times move by days", c.name)
		}
	}
	return nil
}
