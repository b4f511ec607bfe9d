package generate

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/build/dataset"
	"foreshadow/agent/orchestrator/build/inspect"
	"foreshadow/sql/quote"
)

// A row that will be 100 days old at the horizon should look like a row that is 100 days old today. Each row therefore
// gets a model: a row that, at the start of the window, had the age and the past that the row has now. The row is the
// model's heir. It repeats what has happened to the model since, just as a new row repeats the life of its donor.

// maxFollowedPeriods limits the work for a short window. With more periods, a row's life ends with the first period in
// which nothing happens to it.
const maxFollowedPeriods = 4

// followsUnchanged reports whether a row may change in a later period, although nothing happens to it in the first.
func (t *table) followsUnchanged() bool {
	return len(t.shifts) > 1 && len(t.shifts) <= maxFollowedPeriods
}

// canAge reports whether a table's rows have ages and keys.
func (t *table) canAge() bool {
	return t.HasCreationTime() && t.shifts != nil && t.PrimaryKey() != nil && t.Rows >= inspect.MinRows
}

// writeHeirs creates the table of a table's heirs in each period. Copies from earlier periods are heirs too.
func (p *planner) writeHeirs(ctx context.Context, t *table, l life) error {
	k := t.PrimaryKey()
	length := t.end.Sub(t.start)
	rows := fmt.Sprintf("SELECT %s, %s, %s, true FROM %s", k, k, k, t)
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

		keepsUnchanged := i < len(t.shifts)-1 && t.followsUnchanged()
		query := quote.Fill(sqlFile("heirs"), quote.Fields{
			"shift":           dataset.Interval(shift),
			"since":           dataset.Timestamp(t.end.Add(-step)),
			"rows":            rows,
			"models":          models,
			"keeps_unchanged": keepsUnchanged,
		})
		if err := p.db.Run(ctx, write+query); err != nil {
			return err
		}

		write = "INSERT INTO " + t.heirsName + " "
		rows = fmt.Sprintf("SELECT key, origin, model, related FROM %s WHERE shift = %s", t.heirsName,
			dataset.Interval(shift))
		if key := t.unique[k.Name]; key != nil && t.NewRows > 0 {
			donor := t.exposed(k.Name)
			rows += quote.Fill(` UNION ALL SELECT {key}, {donor}, {donor}, {related}
				FROM (SELECT {donor}, generate_series(before + 1, before + copies) AS j FROM {plan} WHERE shift = {shift}) c`,
				quote.Fields{
					"key":     key.value(donor, "j"),
					"donor":   donor,
					"related": !tenantsGrow,
					"plan":    t.planName,
					"shift":   dataset.Interval(shift),
				})
		}
	}
	return nil
}

// writeModels pairs the rows with models that are older by a step. A model must have been in the same phase: of the
// same kind, with the same events and kinds of children. It should have had a similar activity and age.
func (p *planner) writeModels(ctx context.Context, t *table, l life, name string, step time.Duration) error {
	since := t.end.Add(-step)
	d := description{activity: "0::float8", changed: "false", unsettled: "false", progress: "0"}
	d.addOwnColumns(t, l, since)
	for i, child := range t.lateChildren {
		alias := fmt.Sprintf("c%d", i)
		query := d.addChildren(child, name+"_"+alias, alias, since, t.end)
		if err := p.db.Runf(ctx, "CREATE UNLOGGED TABLE %s_%s AS %s", name, alias, query); err != nil {
			return err
		}
	}
	if l.state != nil {
		if err := p.addPastStates(ctx, t, l.state, &d, name+"_past", since); err != nil {
			return fmt.Errorf("read the history of %s: %w", l.state.Name, err)
		}
	}

	d.cohorts = cohortLimits(step, since.Sub(t.oldest))
	described := d.query(t, since, len(d.cohorts))
	if t.Rows > dataset.SampleRows && !t.followsUnchanged() { // in most tables, only young rows change
		var oldest int
		if err := p.db.Scanf(ctx, &oldest, "SELECT coalesce(max(cohort), 0) FROM (%s) s WHERE is_active", described); err != nil {
			return err
		}
		described = d.query(t, since, oldest)
	}

	strata := quote.Fill(sqlFile("strata"),
		quote.Fields{"models": name, "described": described, "keeps_all": t.followsUnchanged()})
	if err := p.db.Run(ctx, strata); err != nil {
		return err
	}
	return p.db.Run(ctx,
		quote.Fill(sqlFile("models"), quote.Fields{"models": name, "described": described, "seed": t.RandomSeed}))
}

// cohortLimits returns the age at which each cohort ends, except for the last. Cohorts widen with age. No model is as old
// as the oldest rows, which therefore share the last cohort.
func cohortLimits(step, history time.Duration) (limits []time.Duration) {
	for i := 1.0; ; i++ {
		age := step.Seconds() / 8 * math.Expm1(i/3)
		if age > 0.8*history.Seconds() || age <= 0 {
			return limits
		}
		limits = append(limits, time.Duration(age)*time.Second)
	}
}

// description holds SQL about the row t at the time v.at.
type description struct {
	joins     string
	phase     []string
	activity  string          // the number of children, of which older ones count less
	progress  string          // the position of today's state among the states
	changed   string          // something has happened to the row in the step
	unsettled string          // rows leave its state, or it has left another state in the step
	cohorts   []time.Duration // see cohortLimits
}

// query returns the SQL that describes the rows up to a cohort, at the start of a step and at the end of the window.
func (d *description) query(t *table, since time.Time, oldestCohort int) string {
	births := func(at time.Time) string { // ascending
		var times []string
		for _, age := range slices.Backward(d.cohorts) {
			times = append(times, dataset.Timestamp(at.Add(-age)))
		}
		return "ARRAY[" + strings.Join(times, ", ") + "]::timestamptz[]"
	}
	earliest := "'-infinity'"
	if oldestCohort < len(d.cohorts) {
		earliest = dataset.Timestamp(since.Add(-d.cohorts[oldestCohort]))
	}

	return quote.Fill(sqlFile("describe_rows"), quote.Fields{
		"key":           t.PrimaryKey(),
		"phase":         strings.Join(d.phase, ", "),
		"tenant":        quote.List(t.tenantColumns(), func(c *dataset.Column) string { return c.Hashable("t") }),
		"activity":      d.activity,
		"cohorts":       len(d.cohorts),
		"oldest_cohort": oldestCohort,
		"earliest":      earliest,
		"progress":      d.progress,
		"changed":       d.changed,
		"unsettled":     d.unsettled,
		"table":         t,
		"joins":         d.joins,
		"since":         dataset.Timestamp(since),
		"model_births":  births(since),
		"end":           dataset.Timestamp(t.end),
		"heir_births":   births(t.end),
		"created":       t.Time.At("t"),
	})
}

func (d *description) addOwnColumns(t *table, l life, since time.Time) {
	for _, c := range dataset.Filter(t.Columns, holdsKind) {
		d.phase = append(d.phase, c.Hashable("t"))
	}
	for _, c := range l.events {
		d.phase = append(d.phase, quote.Fill("({time} <= v.at OR NOT v.is_model AND {time} IS NOT NULL) IS TRUE",
			quote.Fields{"time": c.At("t")}))
	}
	for _, c := range slices.Concat(l.events, l.touches) {
		d.changed += fmt.Sprintf(" OR %s > %s", c.At("t"), dataset.Timestamp(since))
	}
	if l.state != nil {
		d.progress = fmt.Sprintf("coalesce(array_position(ARRAY[%s], t.%s::text), 0)", quote.List(l.states, quote.Literal),
			l.state)
		d.unsettled = fmt.Sprintf("t.%s::text IN (%s)", l.state, quote.List(l.transient, quote.Literal))
	}
}

// addChildren joins the support table name, and returns the query that must fill it.
func (d *description) addChildren(child *table, name, alias string, since, end time.Time) string {
	s := child.subject
	created := child.Time.At("t")
	aggregates := fmt.Sprintf(`max(%s) AS "fs$last"`, created)
	matters := created + " > " + dataset.Timestamp(since)
	d.changed += fmt.Sprintf(` OR %s."fs$last" > %s`, alias, dataset.Timestamp(since))

	if !child.expiresByAge { // today's rows do not show what such a table held earlier
		step := end.Sub(since)
		lookback := min(4*step, since.Sub(child.oldest))
		matters = created + " > " + dataset.Timestamp(since.Add(-max(0, lookback)))
		for i, until := range []time.Time{since, end} {
			// A child counts half after half a step. Whole numbers keep the sum independent of the order of the rows.
			weight := fmt.Sprintf("floor(64 / (1 + date_part('epoch', %s - %s) / %.0f))", dataset.Timestamp(until), created,
				step.Seconds()/2)
			aggregates += quote.Fill(`, sum({weight}) FILTER (WHERE {created} > {since}
				AND {created} <= {until}) / 64 AS "fs$recent{i}"`, quote.Fields{
				"weight":  weight,
				"created": created,
				"since":   dataset.Timestamp(until.Add(-lookback)),
				"until":   dataset.Timestamp(until),
				"i":       i,
			})
		}
		d.activity += fmt.Sprintf(` + coalesce(CASE WHEN v.is_model THEN %s."fs$recent0" ELSE %s."fs$recent1" END, 0)`,
			alias, alias)

		for i, kind := range s.common {
			aggregates += fmt.Sprintf(`, min(%s) FILTER (WHERE %s = %s) AS "fs$first%d"`, created, s.kind,
				quote.Literal(kind), i)
			matters += fmt.Sprintf(" OR %s = %s", s.kind, quote.Literal(kind))
			d.phase = append(d.phase, fmt.Sprintf(`(%s."fs$first%d" <= v.at) IS TRUE`, alias, i))
		}
	}

	d.joins += fmt.Sprintf(" LEFT JOIN %s %s ON %s", name, alias, s.Untagged().On("t", alias))
	return fmt.Sprintf("SELECT %s, %s FROM %s t WHERE %s GROUP BY 1", dataset.ColumnList("t", s.Columns), aggregates, child,
		matters)
}

// tenantColumns returns the columns in which an heir must equal its model in order to get copies of its children.
func (t *table) tenantColumns() []*dataset.Column {
	return dataset.Filter(t.Columns, func(c *dataset.Column) bool {
		if f := t.reference(c.Name); f != nil {
			return f.parent.tenant
		}
		inChild := slices.ContainsFunc(t.lateChildren, func(child *table) bool { return child.Column(c.Name) != nil })
		return inChild && namesTenant(c)
	})
}

func namesTenant(c *dataset.Column) bool {
	return c.NameContains("tenant", "account", "org", "company")
}

// dropMissingHeirs removes the heirs that were planned as new rows, but could not be inserted.
func (g *Generator) dropMissingHeirs(ctx context.Context, t *table) error {
	if !t.hasHeirs || t.lost == 0 {
		return nil
	}
	return g.db.Runf(ctx, "DELETE FROM %s h WHERE NOT EXISTS (SELECT FROM %s t WHERE t.%s = h.key)", t.heirsName, t,
		t.PrimaryKey())
}

// addPastStates makes the state a part of the phase, if the change history knows the models' states at a time. Today's
// rows show an earlier state only through their events and children. name is that of a new support table.
func (p *planner) addPastStates(ctx context.Context, t *table, state *dataset.Column, d *description, name string,
	at time.Time) error {
	t.knowsPast = false // the history may have covered only a shorter first period
	sourceTime := at.Add(p.opts.Backdate)
	loaded, err := p.opts.LoadPast(ctx, p.db, t.Table, state, name, sourceTime)
	if err != nil || !loaded {
		return err
	}

	k := t.PrimaryKey()
	d.joins += fmt.Sprintf(" LEFT JOIN %s past ON past.%s = t.%s", name, k, k)
	d.phase = append(d.phase, fmt.Sprintf("CASE WHEN v.is_model THEN past.%s ELSE t.%s END::text", state, state))
	d.unsettled += fmt.Sprintf(" OR v.is_model AND past.%s IS DISTINCT FROM t.%s", state, state)
	t.knowsPast = true
	p.db.Notef(t, "%s ages as in the change history since %s; once that expires, the same seed gives other rows",
		state.Name, sourceTime.UTC().Format(time.DateOnly))
	return nil
}
