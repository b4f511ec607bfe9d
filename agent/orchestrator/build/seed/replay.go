package seed

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"foreshadow/sql/quote"
)

// replay describes a table's plan, a support table with the number of copies of each donor in each period. Its columns
// are rel and tid (the donor), period, shift, at (the time of the copies), copies, before (the number of earlier new
// rows) and the exposed keys. Children join the plan to find their parents' new rows.
type replay struct {
	exposes   []string      // key columns by which other tables find a donor
	owners    []*foreignKey // the reference whose parent determines a row's copies; several if polymorphic
	needed    bool          // every owner has a child, so thinning must keep the first
	tenant    bool          // the rows are tenants, whose children are copied one to one
	tenantRef *foreignKey   // the reference to a tenant table; always the first owner
	dated     bool          // copies preserve the donors' spacing in time, by their own or their owner's times
	periods   int
	donors    int64 // in the last period; 0 until the table has a plan
}

func (t *table) expose(name string) {
	if !slices.Contains(t.exposes, name) {
		t.exposes = append(t.exposes, name)
	}
}

// exposed returns the name that a key column has in the plan.
func (t *table) exposed(name string) string {
	return "key_" + strconv.Itoa(slices.Index(t.exposes, name))
}

// isDonor returns the SQL condition that joins a plan row to its donor t.
func isDonor(plan string) string {
	return fmt.Sprintf("%s.tid = t.ctid AND %[1]s.rel = t.tableoid", plan)
}

// inPlan returns the SQL condition that joins row t to its parent's plan row.
func (f *foreignKey) inPlan(plan string) string {
	return f.join("t", func(name string) string { return plan + "." + f.parent.exposed(name) })
}

// planReplay writes a table's plan. It uses the table's own times, or else those of the owning parents. Without either,
// it spreads the rows with the highest keys evenly over time.
func (p *planner) planReplay(ctx context.Context, t *table) error {
	if err := p.chooseOwners(ctx, t); err != nil {
		return err
	}
	if err := p.fitCount(ctx, t); err != nil {
		return err
	}

	for {
		candidates, shares := p.candidates(t)
		if err := p.writePlan(ctx, t, candidates, shares, t.tenantRef != nil || t.limitsKinds()); err != nil {
			return err
		}
		if err := p.keepFamilies(ctx, t); err != nil {
			return err
		}

		var planned int64
		if err := p.db.row(ctx, "SELECT coalesce(sum(copies), 0)::bigint, "+
			"greatest(1, count(*) FILTER (WHERE period = %d)) FROM %s", t.periods, t.planName).
			Scan(&planned, &t.donors); err != nil {
			return err
		}

		switch {
		case planned == t.m:
			return nil
		case t.owners != nil: // no parent of a donor has a copy
			t.owners, t.tenantRef = nil, nil
		case t.shifts != nil: // no copy falls before the horizon
			t.shifts = nil
		default:
			return fmt.Errorf("planned %d new rows instead of %d", planned, t.m)
		}
	}
}

// writePlan replaces a table's plan. If fixed is set, needed rows keep their copy counts even when other rows get more.
func (p *planner) writePlan(ctx context.Context, t *table, candidates string, shares []float64, fixed bool) error {
	list := quote.Join(shares, ",", func(share float64) string { return strconv.FormatFloat(share, 'g', 6, 64) })
	_, name, _ := strings.Cut(t.planName, ".")
	return p.db.execf(ctx, sqlFile("plan"), name, candidates, t.m, list, p.opts.RandomSeed, fixed, t.exposedList(t.exposed))
}

// exposedList returns an expression for each exposed column, each with a leading comma.
func (t *table) exposedList(expression func(name string) string) string {
	return quote.Join(t.exposes, "", func(name string) string { return ", " + expression(name) })
}

// candidates returns the query for the donors in each period, and each week's share of the new rows.
func (p *planner) candidates(t *table) (query string, shares []float64) {
	joins, owner := t.joinOwners(), t.ownerColumn
	currentJoins, isCurrent := t.joinCurrent()
	joins += currentJoins
	var from, period, shift, at string
	order, weekOf, shares := t.keyOrder(""), "0", []float64{1}
	sameOwner := owner("r") + ", " + owner("rel")
	first := "" // true for the first candidate of each owner
	switch {
	case t.shifts != nil:
		t.dated, t.periods = true, len(t.shifts)
		period, shift, at = "s.period", "s.shift", "("+t.time.at("t")+" + s.shift)"
		// Candidates beyond the horizon get no copies, but stay in the plan so that references to them can be cleared.
		from = fmt.Sprintf("%s t JOIN unnest(ARRAY[%s]) WITH ORDINALITY s(shift, period) ON %s > %s AND (%[3]s <= %[5]s "+
			"OR %[3]s > %[6]s)%[7]s WHERE %[8]s", t.from(), quote.List(t.shifts, interval), at, timestamp(t.since),
			timestamp(t.until), timestamp(p.opts.To), joins, t.inWindow())
		if t.expiresByAge { // the rows of earlier periods have expired by then
			from += fmt.Sprintf(" AND s.period = %d", t.periods)
		}
		order = at + ", " + order
		first = fmt.Sprintf("row_number() OVER (PARTITION BY %s ORDER BY %s) = 1", sameOwner, order)
		all := weeklyShares(t.until.Sub(t.since), p.lastWeek(t))
		if t.rows*int64(t.periods) >= 5*int64(len(all)) && !t.limitsKinds() && !t.expiresByAge {
			shares = all
			weekOf = fmt.Sprintf("floor(date_part('epoch', %s - %s) / 604800)::integer", timestamp(t.until), at)
		}
	case t.owners != nil:
		t.dated, t.periods = t.owners[0].parent.dated, 0
		for _, f := range t.owners {
			t.periods = max(t.periods, f.parent.periods)
		}
		period, shift, at, order = owner("period"), owner("shift"), owner("at"), sameOwner+", "+order
		if len(t.owners) > 1 { // the rows of one plan are already numbered in time order
			order = at + ", " + order
		}
		first = fmt.Sprintf("(lag(%s) OVER w, lag(%s) OVER w) IS DISTINCT FROM (%s)", owner("r"), owner("rel"), sameOwner)
		from = fmt.Sprintf("%s t%s WHERE %s > %s", t.from(), joins, at, timestamp(t.since))
	default:
		t.dated, t.periods = false, 1
		rows := min(t.n, t.m)
		period, shift = "1::bigint", "interval '0'"
		at = fmt.Sprintf(`(%s + %s * ((%[3]d.5 - t."fs$age") / %[3]d)::float8)`, timestamp(t.since),
			interval(t.until.Sub(t.since)), rows)
		newest := t.keyOrder(" DESC")
		if t.time != nil {
			newest = "t." + t.time.ident() + " DESC NULLS LAST, " + newest
		}
		from = fmt.Sprintf(`(SELECT t.tableoid, t.ctid, row_number() OVER (ORDER BY %s) AS "fs$age"%s FROM %s t) t
			WHERE t."fs$age" <= %d`, newest, t.exposedList(func(name string) string { return "t." + quote.Ident(name) }),
			t.from(), rows)
		order = `t."fs$age" DESC`
	}
	needed := "false"
	if t.needed && t.owners != nil {
		needed = owner("r") + " IS NOT NULL AND " + first
	}
	needed += isCurrent
	if t.tenantRef != nil {
		needed += " OR o0.r IS NOT NULL"
	}
	if t.limitsKinds() {
		needed += " OR " + t.subject.isOnce()
	}

	owned := owner("copies")
	if t.followsHeirs() {
		owned = fmt.Sprintf("coalesce(%s, heir.heirs, CASE WHEN %s IS NOT NULL THEN 0 END)", owned, t.subject.row("t"))
	}
	return fmt.Sprintf(`SELECT row_number() OVER w AS r, t.tableoid AS rel, t.ctid AS tid,
		%[3]s AS period, %[4]s AS shift, %[1]s AS at, CASE WHEN %[1]s > %[5]s THEN -1 ELSE %[6]s END AS week,
		%[7]s::float8 AS owned, %[8]s AS needed%[9]s FROM %[10]s WINDOW w AS (ORDER BY %[2]s) ORDER BY %[2]s`,
		at, order, period, shift, timestamp(t.until), weekOf, owned, needed,
		t.exposedList(func(name string) string { return "t." + quote.Ident(name) + " AS " + t.exposed(name) }), from), shares
}

// joinOwners returns the joins of a donor t with the plans of its owners.
func (t *table) joinOwners() string {
	var joins strings.Builder
	for i, f := range t.owners {
		owner := fmt.Sprintf("o%d", i)
		fmt.Fprintf(&joins, " LEFT JOIN %s %s ON %s", f.parent.planName, owner, f.inPlan(owner))
		if t.shifts != nil {
			fmt.Fprintf(&joins, " AND %s.shift = s.shift", owner)
		}
	}
	if t.followsHeirs() {
		joins.WriteString(t.subject.joinHeir("t", "s.shift", "0"))
	}
	return joins.String()
}

// ownerColumn returns SQL for a column of the plan of a donor's owner.
func (t *table) ownerColumn(name string) string {
	if len(t.owners) == 1 {
		return "o0." + name
	}
	parts := []string{"NULL"}
	for i := range t.owners {
		parts = append(parts, fmt.Sprintf("o%d.%s", i, name))
	}
	return "coalesce(" + strings.Join(parts, ", ") + ")"
}

func (t *table) keyOrder(direction string) string {
	var by []string
	if len(t.keys) > 0 {
		for _, name := range t.keys[0].columns {
			by = append(by, "t."+quote.Ident(name)+direction)
		}
	}
	return strings.Join(append(by, "t.tableoid"+direction, "t.ctid"+direction), ", ")
}

// keepFamilies replans a self-referencing table so that a row and its descendants, such as a question and its answers,
// get the same number of copies.
func (p *planner) keepFamilies(ctx context.Context, t *table) error {
	var ups []string
	var joins strings.Builder
	for i, f := range t.fks {
		if f.parent == t && !f.frozen {
			parent := fmt.Sprintf("p%d", i)
			ups = append(ups, fmt.Sprintf("CASE WHEN %s.r < c.r THEN %[1]s.r END", parent))
			fmt.Fprintf(&joins, " LEFT JOIN %s %s ON %s AND %[2]s.period = c.period", t.planName, parent, f.inPlan(parent))
		}
	}
	if ups == nil {
		return nil
	}
	return p.writePlan(ctx, t, fmt.Sprintf(sqlFile("families"), t.planName, t.from(), isDonor("c"), strings.Join(ups, ", "),
		joins.String(), p.opts.RandomSeed, t.exposedList(func(name string) string { return "c." + t.exposed(name) })),
		[]float64{1}, true)
}
