package seed

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// derived is a column that aggregates child rows: a count, a sum or the latest time.
type derived struct {
	column *column
	child  *table
	ref    *foreignKey
	summary
	bound   bool // the summary is only a lower bound, because other events also set the column
	partial bool // rows without children have independent values
}

// summary is an aggregate over the rows c of a child table.
type summary struct {
	sql, text string
	via       *foreignKey // set if the child's time comes from its parent v
}

// summaries holds the candidate aggregates for the derived columns of a child's parents.
type summaries struct {
	numbers []summary
	times   []summary
	tallies []tally
}

// tally is a column with few distinct values. A counter may count some of the values, and a score may subtract others.
type tally struct {
	column *column
	value  string   // SQL for the value in row c
	values []string // as text
}

// Limits of the search for derived columns.
const (
	maxSummed     = 8  // child columns whose sums are tried
	maxMultiplied = 5  // columns whose products are tried
	maxTallies    = 6  // child columns by which rows are counted
	maxTallied    = 20 // distinct values in such a column
)

// findDerived finds the columns of a child's parents that appear to summarize the child. It tests each candidate against
// a sample of today's rows.
func (p *planner) findDerived(ctx context.Context, child *table) error {
	var all *summaries
	for _, f := range child.fks {
		columns := slices.DeleteFunc(slices.Clone(f.parent.columns), func(c *column) bool {
			return !f.parent.updatable(c) || !c.measure() && !(c.past && (c != f.parent.time || c.lastModified))
		})
		if len(columns) == 0 || !p.changes(child) && !p.changes(f.parent) {
			continue
		}
		if all == nil {
			all = child.summaries()
			if err := p.inspector.readTallies(ctx, child, all); err != nil {
				return err
			}
		}
		if err := p.inspector.testSummaries(ctx, child, f, columns, all); err != nil {
			return fmt.Errorf("compare with %s: %w", f.parent.label(), err)
		}
	}
	return nil
}

func (p *planner) changes(t *table) bool {
	target, ok := p.projected(p.opts.Targets, t)
	return p.opts.Rewind || t.expires() || ok && target != max(t.n, t.total)
}

// updatable reports whether a column can change without affecting a key, a foreign key, the row's partition or row
// security.
func (t *table) updatable(c *column) bool {
	return !c.generated && !c.inPolicy && !t.inKey(c.name) && t.reference(c.name) == nil &&
		!strings.Contains(t.partitionKey, c.name)
}

// measure reports whether a column holds quantities.
func (c *column) measure() bool {
	return c.ticks == 0 && (integer(c) || c.is(types.Numeric, types.Float4, types.Float8))
}

// summaries returns the counts, sums and times of a table that a parent might store.
func (t *table) summaries() *summaries {
	s := &summaries{numbers: []summary{{sql: "count(*)", text: "the number of rows"}}}
	var summed []*column
	for _, c := range t.columns {
		if c.measure() && !t.inKey(c.name) && t.reference(c.name) == nil && len(summed) < maxSummed {
			s.numbers = append(s.numbers, summary{sql: "sum(c." + c.ident() + "::numeric)",
				text: "the sum of " + c.name})
			for _, other := range summed[:min(len(summed), maxMultiplied)] {
				s.numbers = append(s.numbers, summary{text: "the sum of " + other.name + " * " + c.name,
					sql: fmt.Sprintf("sum(c.%s::numeric * c.%s::numeric)", other.ident(), c.ident())})
			}
			summed = append(summed, c)
		}
		if c == t.time || c.lastModified {
			s.times = append(s.times, summary{sql: "max(" + c.at("c") + ")", text: "the latest " + c.name})
		}
	}

	for _, f := range t.fks {
		if at := f.parent.time; t.time == nil && at != nil && f.tag == "" {
			s.times = append(s.times, summary{"max(" + at.at("v") + ")", "the latest " + f.parent.name + "." + at.name, f})
		}
	}
	return s
}

// readTallies finds the columns with few distinct values. A nullable time counts as two values, set and not set.
func (p inspector) readTallies(ctx context.Context, t *table, s *summaries) error {
	for _, c := range t.columns {
		found := tally{column: c, value: "c." + c.ident() + "::text"}
		switch {
		case len(s.tallies) == maxTallies || t.reference(c.name) != nil || c == t.primaryKey():
			continue
		case timed(c) && !c.notNull && c != t.time:
			found.value = "(c." + c.ident() + " IS NULL)::text"
		case !textual(c) && !integer(c) && !c.enum && c.base != types.Bool:
			continue
		}
		if err := p.db.scan(ctx, &found.values, `SELECT ARRAY(SELECT DISTINCT left(%[1]s, 100)
			FROM (SELECT %[2]s FROM %[3]s LIMIT 10000) c WHERE %[1]s IS NOT NULL ORDER BY 1 LIMIT %[4]d)`,
			found.value, c.ident(), p.opts.sample(t), maxTallied+1); err != nil {
			return err
		}
		if n := len(found.values); n > 1 && n <= maxTallied {
			s.tallies = append(s.tallies, found)
		}
	}
	return nil
}

func (t tally) count(value string) string {
	return fmt.Sprintf("count(*) FILTER (WHERE %s = %s)", t.value, quote.Literal(value))
}

func (s summary) from(child *table) string {
	if s.via == nil {
		return child.from() + " c"
	}
	return fmt.Sprintf("(%s c LEFT JOIN %s v ON %s)", child.from(), s.via.parent.from(), s.via.on("v", "c"))
}

// testSummaries compares the columns of a parent with the summaries of one child.
func (p inspector) testSummaries(ctx context.Context, child *table, f *foreignKey, columns []*column, all *summaries) error {
	numbers := filter(columns, (*column).measure)
	times := slices.DeleteFunc(slices.Clone(columns), (*column).measure)
	var aggregates []string
	for _, s := range all.numbers {
		aggregates = append(aggregates, s.sql)
	}

	for _, t := range all.tallies {
		for _, v := range t.values {
			aggregates = append(aggregates, t.count(v))
		}
	}

	stored, computed, err := p.sampleParents(ctx, child, f, numbers, summary{}, aggregates)
	if err != nil {
		return err
	}
	for i, c := range numbers {
		if s, ok := all.explain(stored[i], computed); ok {
			child.summarizedBy = append(child.summarizedBy, &derived{column: c, child: child, ref: f, summary: s})
		}
	}

	for _, s := range all.times {
		if s.via == f {
			continue
		}
		if stored, computed, err = p.sampleParents(ctx, child, f, times, s, []string{"extract(epoch FROM " + s.sql + ")"}); err != nil {
			return err
		}
		for i, c := range times {
			if exact, bound := followsTime(stored[i], computed[0], c.resolution()); exact || bound && c.lastModified {
				child.summarizedBy = append(child.summarizedBy,
					&derived{column: c, child: child, ref: f, summary: s, bound: !exact})
			}
		}
	}
	return nil
}

// addDerived accepts a candidate that matches the parents with children, unless the childless parents contradict it.
// For example, an order's total may equal its refunds where there are any without being their sum. Samples are exempt,
// because their parents may lack children.
func (p inspector) addDerived(ctx context.Context, d *derived) error {
	t, relation, value := d.ref.parent, "is", "t."+d.column.ident()
	if d.column.measure() {
		if t.determined(d.column) {
			return nil
		}
		value = "nullif(" + value + ", 0)"
	}
	if err := p.db.scan(ctx, &d.partial, `SELECT count(%s) > (1 - %g) * count(*) FROM %s
		WHERE NOT EXISTS (SELECT FROM %s c WHERE %s)`, value, matchThreshold, p.opts.sample(t), d.child.from(), d.ref.on("t", "c")); err != nil {
		return err
	}
	if d.partial && d.column.measure() && !d.child.sampled {
		return nil
	}
	if d.bound {
		relation = "is at least"
	}
	t.derived = append(t.derived, d)
	p.report.note(t, CheckDerived, "%s %s %s in %s", d.column.name, relation, d.text, d.child.label())
	return nil
}

// sampleParents reads a sample of the parents that have children. It returns the values of each column and each
// aggregate, with NaN for NULL and seconds for times.
func (p inspector) sampleParents(ctx context.Context, child *table, f *foreignKey, columns []*column, s summary,
	aggregates []string) (stored, computed [][]float64, err error) {
	stored, computed = make([][]float64, len(columns)), make([][]float64, len(aggregates))
	if len(columns) == 0 {
		return stored, computed, nil
	}
	var values []string
	for _, c := range columns {
		if c.measure() {
			values = append(values, "min(p."+c.ident()+")")
		} else {
			values = append(values, "extract(epoch FROM min("+c.at("p")+"))")
		}
	}

	var row []*float64
	all := slices.Concat(stored, computed)
	err = each(ctx, p.db.Conn, fmt.Sprintf(sqlFile("summaries"), columnList("t", f.columns), p.opts.sample(child),
		f.tagged("t"), f.parent.from(), f.untagged().on("p", "k"), s.from(child), f.on("p", "c"),
		strings.Join(append(values, aggregates...), ", ")), []any{&row}, func() {
		for i, v := range row {
			if all[i] = append(all[i], math.NaN()); v != nil {
				all[i][len(all[i])-1] = *v
			}
		}
	})
	return all[:len(columns)], all[len(columns):], err
}

// resolution is the number of seconds by which a time may differ from the event that it records.
func (c *column) resolution() float64 {
	if c.base == types.Date {
		return day.Seconds()
	}
	return 2
}
