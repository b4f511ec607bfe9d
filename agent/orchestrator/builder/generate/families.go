package generate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// A family is a row with the rows that it owns, such as an order with its lines and payments. Most rules of an application
// relate the rows of one family, so they hold for a copy of the whole family, although the generator does not know them.

// To keep families whole, a table may deviate from its projection by these shares of all its rows, and of its new rows.
const (
	maxAdjustment       = 0.1
	maxGrowthAdjustment = 0.2
)

// minFamilyShare is the share of a table's donors that must have recent owners. With fewer, the rows are an activity of their
// owners, like the posts of users, which has its own rate.
const minFamilyShare = 0.8

// fitCount decides whether a table's rows can be copied exactly as often as their owners, and adjusts the number of new
// rows to that. Forecasts are made for each table alone, and may expect more invoices than orders. If the difference is
// large, the projection prevails, and only the kinds of rows that a subject has once follow it.
func (p *planner) fitCount(ctx context.Context, t *table) error {
	if t.owners == nil {
		return nil
	}

	if err := p.fitWholeFamilies(ctx, t); err != nil || t.isWhole || !t.limitsKinds() {
		return err
	}

	candidates, _ := p.candidates(t)
	query := quote.Fill(`SELECT coalesce(sum(coalesce(owned, 1)) FILTER (WHERE needed), 0)::bigint,
		coalesce(sum(coalesce(owned, 1)) FILTER (WHERE NOT needed), 0)::bigint FROM ({candidates}) c WHERE week >= 0`,
		quote.Fields{"candidates": candidates})
	var fixed, free int64
	if err := p.db.Scan(ctx, query, &fixed, &free); err != nil {
		return err
	}
	p.adjustCount(t, t.fittingCount(fixed, free))
	return nil
}

func (p *planner) fitWholeFamilies(ctx context.Context, t *table) error {
	if !t.mayBeWhole {
		return nil
	}

	t.isWhole = true
	q := p.newCandidateQuery(t)
	query := quote.Fill(sqlFile("family_rows"), quote.Fields{
		"owned":           q.owned,
		"is_fixed":        t.neededCondition("", ""),
		"refers_to_owner": t.refersToOwner(),
		"at":              q.at,
		"from":            q.from,
		"until":           dataset.Timestamp(t.until),
	})
	var fixed, free, late int64
	if err := p.db.Scan(ctx, query, &fixed, &free, &late); err != nil {
		return err
	}

	fits := func(free int64) bool {
		rows := t.fittingCount(fixed, free)
		isClose := max(rows-t.NewRows, t.NewRows-rows) <= t.growthMargin()
		return (isClose || t.CountFollows != nil) && p.adjustCount(t, rows)
	}
	// If nearly all rows follow their owners closely, a copy that comes a whole window later would be out of place.
	t.skipsLateRows = late > 0 && ratio(fixed, fixed+late) >= inspect.MatchThreshold && fixed >= free && fits(free-late)
	t.isWhole = t.skipsLateRows || ratio(fixed, fixed+free) >= minFamilyShare && fits(free)
	return nil
}

// growthMargin returns by how many rows whole families may change a table's growth.
func (t *table) growthMargin() int64 {
	return max(int64(maxGrowthAdjustment*float64(t.NewRows)), inspect.MinRows)
}

// fittingCount returns the number of new rows that is closest to the projection, if only the free rows can be scaled.
func (t *table) fittingCount(fixed, free int64) int64 {
	if t.limitsKinds() { // the kinds must keep their proportions
		return min(max(t.NewRows, fixed+free*4/5), fixed+free*5/4)
	}
	return min(max(t.NewRows, fixed+free/2), fixed+free*2)
}

// refersToOwner returns the SQL condition that the row t has an owner, of any age.
func (t *table) refersToOwner() string {
	owners := dataset.Filter(t.owners, func(f *foreignKey) bool { return f != t.tenantRef || len(t.owners) == 1 })
	return quote.Join(owners, " OR ", func(f *foreignKey) string { return f.Row("t") + " IS NOT NULL" + f.Tagged("t") })
}

// adjustCount changes the number of a table's new rows, unless that would take it too far from the projection.
func (p *planner) adjustCount(t *table, rows int64) (isAdjusted bool) {
	change := max(rows-t.NewRows, t.NewRows-rows)
	mustFollow := t.CountFollows != nil || t.ownedBySubject() && t.subject.foreignKey == t.inheritance()
	mayFollow := !p.opts.ExactTargets && float64(change) <= maxAdjustment*float64(t.Target)
	switch {
	case change == 0:
	case rows == 0:
		return false
	case t.expiresByAge && rows <= t.Target: // the survivors make up the difference
	case mustFollow || mayFollow:
		t.CountFollows = t.largestOwner().Table
	default:
		return false
	}
	t.NewRows = rows
	return true
}

// keepsKey reports whether an undeclared key needs no repair, because it includes the owner, and each copy has a new one.
func (t *table) keepsKey(k *key) bool {
	isInKey := func(f *foreignKey) bool { return slices.Contains(k.Columns, f.Columns[0]) }
	hasOnlyNewOwners := t.isWhole && (t.skipsLateRows || t.shifts == nil) && t.treeReference() == nil
	return k.inferred && hasOnlyNewOwners && len(t.owners) == 1 && isInKey(t.owners[0])
}

// largestOwner returns the table itself if it has no owner.
func (t *table) largestOwner() *table {
	if t.owners == nil {
		return t
	}
	return slices.MaxFunc(t.owners, func(x, y *foreignKey) int { return cmp.Compare(x.parent.Rows, y.parent.Rows) }).parent
}

// keepFamilies replans a table whose rows belong to each other, so that they get the same number of copies: a row and its
// descendants, such as a question and its answers, or the rows of a group, such as the two entries of a booking.
func (p *planner) keepFamilies(ctx context.Context, t *table) error {
	var ups []string
	var joins strings.Builder
	for i, f := range t.fks {
		if f.parent == t && !f.frozen {
			parent := fmt.Sprintf("p%d", i)
			ups = append(ups, fmt.Sprintf("CASE WHEN %s.r < c.r THEN %s.r END", parent, parent))
			fmt.Fprintf(&joins, " LEFT JOIN %s %s ON %s AND %s.period = c.period", t.planName, parent, f.inPlan(parent), parent)
		}
	}

	hasGroups := len(t.groups) > 0 && !t.isWhole
	for _, name := range slices.Sorted(maps.Keys(t.groups)) {
		if hasGroups {
			ups = append(ups, quote.Fill(`CASE WHEN t.{group} IS NOT NULL
				THEN nullif(min(c.r) OVER (PARTITION BY t.{group}, c.period), c.r) END`, quote.Fields{"group": quote.Ident(name)}))
		}
	}
	if ups == nil {
		return nil
	}

	families := quote.Fill(sqlFile("families"), quote.Fields{
		"plan":       t.planName,
		"table":      t,
		"is_donor":   isDonor("c"),
		"parents":    strings.Join(ups, ", "),
		"joins":      joins.String(),
		"seed":       t.RandomSeed,
		"has_groups": hasGroups,
		"keys":       t.exposedList(func(name string) string { return "c." + t.exposed(name) }),
	})
	if hasGroups { // no row of a group may make up for the rounding
		var rows int64
		if err := p.db.Scanf(ctx, &rows, "SELECT coalesce(sum(owned), 0)::bigint FROM (%s) f WHERE week >= 0", families); err != nil {
			return err
		}
		p.adjustCount(t, rows)
	}
	return p.writePlan(ctx, t, families, []float64{1}, true)
}
