package seed

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/sql/quote"
)

// A row that will be 100 days old at the horizon should look like a row that is 100 days old today. Each row therefore
// gets a model: a row that, at the start of the window, had the age and the past that the row has now. The row is the
// model's heir. It repeats what has happened to the model since, just as a new row repeats the life of its donor.

// maxFollowedPeriods limits the work for a short window. With more periods, a row's life ends with the first period in
// which nothing happens to it.
const maxFollowedPeriods = 4

// canAge reports whether a table's rows have ages and keys.
func (t *table) canAge() bool {
	return t.created() && t.shifts != nil && t.primaryKey() != nil && t.n >= minAgedRows
}

// writeHeirs creates the table of a table's heirs in each period. Copies from earlier periods are heirs too.
func (p *planner) writeHeirs(ctx context.Context, t *table, l life) error {
	k, length := t.primaryKey(), t.end.Sub(t.start)
	rows := fmt.Sprintf("SELECT %s, %[1]s, %[1]s, true FROM %s", k.ident(), t.from())
	write := "CREATE UNLOGGED TABLE " + t.heirsName + " AS "
	tenantsGrow := slices.ContainsFunc(t.fks, func(f *foreignKey) bool { return f.parent.tenant && !f.frozen })
	var models string

	for i, shift := range t.shifts {
		step := min(shift, length) // the first period can be shorter
		if name := fmt.Sprintf("%s_models_%d", t.heirsName, step/day); name != models {
			models = name
			if err := p.writeModels(ctx, t, l, models, step); err != nil {
				return err
			}
		}

		keepsUnchanged := i < len(t.shifts)-1 && len(t.shifts) <= maxFollowedPeriods
		if err := p.db.exec(ctx, write+fmt.Sprintf(sqlFile("heirs"), interval(shift), timestamp(t.end.Add(-step)), rows, models,
			keepsUnchanged)); err != nil {
			return err
		}

		write = "INSERT INTO " + t.heirsName + " "
		rows = fmt.Sprintf("SELECT key, origin, model, related FROM %s WHERE shift = %s", t.heirsName, interval(shift))
		if key, donor := t.fresh[k.name], t.exposed(k.name); key != nil && t.m > 0 {
			rows += fmt.Sprintf(` UNION ALL SELECT %s, %s, %[2]s, %t
				FROM (SELECT %[2]s, generate_series(before + 1, before + copies) AS j FROM %[4]s WHERE shift = %[5]s) c`,
				key.value(donor, "j"), donor, !tenantsGrow, t.planName, interval(shift))
		}
	}
	return nil
}

// writeModels pairs the rows with models that are older by a step. A model must have been in the same phase: of the
// same kind, with the same events and kinds of children. It should have had a similar activity and age.
func (p *planner) writeModels(ctx context.Context, t *table, l life, name string, step time.Duration) error {
	since := t.end.Add(-step)
	d := description{activity: "0", changed: "false", progress: "0"}
	d.addOwnColumns(t, l, since)
	for i, child := range t.lateChildren {
		d.addChildren(child, fmt.Sprintf("c%d", i), since, t.end)
	}
	if l.state != nil {
		if err := p.addPastStates(ctx, t, l.state, &d, name+"_past", since); err != nil {
			return fmt.Errorf("read the history of %s: %w", l.state.name, err)
		}
	}

	// Cohorts widen with age. No model is as old as the oldest rows, which therefore share the last cohort.
	age := fmt.Sprintf("greatest(0, date_part('epoch', v.at - %s))", t.time.at("t"))
	cohort := fmt.Sprintf("floor(3 * ln(1 + least(%s, %.0f) / %.0f))", age, max(0, 0.8*since.Sub(t.oldest).Seconds()),
		step.Seconds()/8)
	described := fmt.Sprintf(`SELECT t.%s AS key, v.is_model, hashtextextended(ROW(%s)::text, 0) AS phase,
			hashtextextended(ROW(%s)::text, 0) AS tenant, floor(1.5 * ln(1 + %s)) AS level, %[4]s AS activity,
			%s AS cohort, %s AS age, %s AS progress, (%s) IS TRUE AS changed
		FROM %s t%s, (VALUES (true, %s), (false, %s)) v (is_model, at)
		WHERE isfinite(%s) AND (%[13]s <= v.at OR NOT v.is_model)`,
		t.primaryKey().ident(), strings.Join(d.phase, ", "), columnList("t", t.tenantColumns()), d.activity, cohort, age,
		d.progress, d.changed, t.from(), d.joins, timestamp(since), timestamp(t.end), t.time.at("t"))
	return p.db.execf(ctx, sqlFile("models"), name, described, p.opts.RandomSeed)
}

// description holds SQL about the row t at the time v.at.
type description struct {
	joins    string
	phase    []string
	activity string // the number of children, of which older ones count less
	progress string // the position of today's state among the states
	changed  string // something has happened to the row in the step
}

func (d *description) addOwnColumns(t *table, l life, since time.Time) {
	for _, c := range filter(t.columns, holdsKind) {
		d.phase = append(d.phase, "t."+c.ident())
	}
	for _, c := range l.events {
		d.phase = append(d.phase, fmt.Sprintf("(%s <= v.at OR NOT v.is_model AND %[1]s IS NOT NULL) IS TRUE", c.at("t")))
	}
	for _, c := range slices.Concat(l.events, l.touches) {
		d.changed += fmt.Sprintf(" OR %s > %s", c.at("t"), timestamp(since))
	}
	if l.state != nil {
		d.progress = fmt.Sprintf("coalesce(array_position(ARRAY[%s], t.%s::text), 0)", quote.List(l.states, quote.Literal),
			l.state.ident())
	}
}

func (d *description) addChildren(child *table, alias string, since, end time.Time) {
	s, created := child.subject, child.time.at("t")
	aggregates := fmt.Sprintf(`max(%s) AS "fs$last"`, created)
	d.changed += fmt.Sprintf(` OR %s."fs$last" > %s`, alias, timestamp(since))

	if !child.expiresByAge { // today's rows do not show what such a table held earlier
		step := end.Sub(since)
		lookback := min(4*step, since.Sub(child.oldest))
		for i, until := range []time.Time{since, end} {
			// A child counts half after half a step. Whole numbers keep the sum independent of the order of the rows.
			weight := fmt.Sprintf("floor(64 / (1 + date_part('epoch', %s - %s) / %.0f))", timestamp(until), created, step.Seconds()/2)
			aggregates += fmt.Sprintf(`, sum(%s) FILTER (WHERE %s > %s AND %[2]s <= %[4]s) / 64 AS "fs$recent%[5]d"`, weight,
				created, timestamp(until.Add(-lookback)), timestamp(until), i)
		}
		d.activity += fmt.Sprintf(` + coalesce(CASE WHEN v.is_model THEN %s."fs$recent0" ELSE %[1]s."fs$recent1" END, 0)`, alias)

		for i, kind := range s.common {
			aggregates += fmt.Sprintf(`, min(%s) FILTER (WHERE %s = %s) AS "fs$first%d"`, created, s.kind, quote.Literal(kind), i)
			d.phase = append(d.phase, fmt.Sprintf(`(%s."fs$first%d" <= v.at) IS TRUE`, alias, i))
		}
	}
	d.joins += fmt.Sprintf(" LEFT JOIN (SELECT %s, %s FROM %s t GROUP BY 1) %s ON %s", columnList("t", s.columns), aggregates,
		child.from(), alias, s.untagged().on("t", alias))
}

// tenantColumns returns the columns in which an heir must equal its model in order to get copies of its children.
func (t *table) tenantColumns() (names []string) {
	for _, c := range t.columns {
		f := t.reference(c.name)
		inChild := slices.ContainsFunc(t.lateChildren, func(child *table) bool { return child.column(c.name) != nil })
		if f != nil && f.parent.tenant || f == nil && inChild && containsAny(c.name, "tenant", "account", "org", "company") {
			names = append(names, c.name)
		}
	}
	return names
}

// dropMissingHeirs removes the heirs that were planned as new rows, but could not be inserted.
func (g *grower) dropMissingHeirs(ctx context.Context, t *table) error {
	if !t.hasHeirs || t.lost == 0 {
		return nil
	}
	return g.db.execf(ctx, "DELETE FROM %s h WHERE NOT EXISTS (SELECT FROM %s t WHERE t.%s = h.key)", t.heirsName, t.from(),
		t.primaryKey().ident())
}
