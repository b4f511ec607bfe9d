package generate

import (
	"context"
	"fmt"
	"math"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// minChosenParents is the size of the smallest sample of parents.
const minChosenParents = 200

// parentStep returns n if the children of every nth parent are enough to examine a reference.
func (t *table) parentStep(f *foreignKey) int64 {
	rows := max(t.Rows, f.parent.Rows)
	if rows <= dataset.SampleRows {
		return 1
	}
	return max(1, min(rows/dataset.SmallSampleRows, f.parent.Rows/minChosenParents))
}

// isChosen returns the SQL condition that chooses every nth value of some columns of a row.
func (t *table) isChosen(row string, names []string, n int64) string {
	if c := t.Column(names[0]); len(names) == 1 && c.IsInteger() { // three times faster
		return fmt.Sprintf("hashint8(%s.%s) %% %d = 0", row, c, n)
	}
	values := quote.List(names, func(name string) string { return t.Column(name).Hashable(row) })
	return fmt.Sprintf("hash_record(ROW(%s)) %% %d = 0", values, n)
}

// fanOut describes how the rows of a foreign key are distributed over the parents; see fan_out.sql.
type fanOut struct {
	ref                         *foreignKey
	step                        int64 // see parentStep; the other fields count only the chosen rows
	parents, families, children int64
	single, repeats             int64
}

func ratio(a, b int64) float64 { return float64(a) / float64(max(1, b)) }

func measureFanOut(ctx context.Context, db *dataset.Session, t *table, ref *foreignKey) (fanOut, error) {
	kind := "NULL::text"
	if s := t.subject; s != nil && s.foreignKey == ref && len(s.once) > 0 {
		kind = fmt.Sprintf("CASE WHEN %s THEN %s END", s.isOnce(), s.kind)
	}

	m := fanOut{ref: ref, step: t.parentStep(ref)}
	query := quote.Fill(sqlFile("fan_out"), quote.Fields{
		"parent":      ref.parent,
		"child":       t,
		"refers":      ref.On("p", "t"),
		"key":         dataset.ColumnList("p", ref.RefColumns),
		"is_chosen":   ref.parent.isChosen("p", ref.RefColumns, m.step),
		"single_kind": kind,
	})
	if err := db.Scan(ctx, query, &m.parents, &m.families, &m.children, &m.single, &m.repeats); err != nil {
		return m, fmt.Errorf("measure fan-out of %s: %w", ref.Name, err)
	}
	return m, nil
}

// fanOutJobs returns the jobs that record the distribution of children over parents before the tables grow. They can run
// beside the planning of new rows.
func fanOutJobs(tables []*table) (jobs []dataset.Job) {
	for _, t := range tables {
		refs := dataset.Filter(t.fks, func(f *foreignKey) bool { return t.Rows > 0 && f.parent.NewRows > 0 })
		t.fanOuts = make([]fanOut, len(refs))
		for i, ref := range refs {
			jobs = append(jobs, dataset.Job{Run: func(ctx context.Context, db *dataset.Session) (err error) {
				t.fanOuts[i], err = measureFanOut(ctx, db, t, ref)
				return err
			}})
		}
	}
	return jobs
}

// FinalFanOutJobs returns the jobs that repeat the measurements. They must run before their tables are analyzed, because with
// statistics the planner would hash all children.
func (g *Generator) FinalFanOutJobs() (jobs []dataset.Job) {
	for _, t := range g.schema.tables {
		t.finalFanOuts = make([]fanOut, len(t.fanOuts))
		for i, was := range t.fanOuts {
			run := func(ctx context.Context, db *dataset.Session) (err error) {
				t.finalFanOuts[i], err = measureFanOut(ctx, db, t, was.ref)
				return err
			}
			jobs = append(jobs, dataset.Job{Reads: []any{t.Label(), was.ref.parent.Label()}, Run: run})
		}
	}
	return jobs
}

// ReportFanOuts compares each reference with the source, and reports the rules that only the source's rows obey.
func (g *Generator) ReportFanOuts(db *dataset.Session, base *dataset.Table) {
	t := g.schema.plans[base]
	for i, was := range t.fanOuts {
		is := t.finalFanOuts[i]
		parent := was.ref.parent.Label()
		estimated := ""
		if was.step > 1 {
			estimated = fmt.Sprintf(" (estimated from 1 in %d parents)", was.step)
		}
		db.Reportf(t, fidelity.CheckFanOut, "%s: %.1f %% of %s have rows, %.2f each; on the source %.1f %%, %.2f each%s",
			was.ref.Name,
			100*ratio(is.families, is.parents), parent, ratio(is.children, is.families),
			100*ratio(was.families, was.parents), ratio(was.children, was.families), estimated)

		for _, rule := range []struct {
			violation                  string
			before, rows, after, added int64
		}{
			{"rows repeat what a row of %s has only once", was.repeats, was.single, is.repeats, is.single - was.single},
			{"rows of %s have no row in this table", was.parents - was.families, was.parents, is.parents - is.families,
				was.ref.parent.NewRows / was.step},
		} {
			usual := ratio(rule.before, rule.rows)
			broken := rule.after - rule.before
			holds := rule.rows >= inspect.MinRows && usual <= 1-inspect.MatchThreshold
			expected := usual * float64(rule.added)
			tolerated := expected + 3*math.Sqrt(expected) + (1-inspect.MatchThreshold)*float64(rule.added)
			if rule.before == 0 && was.step == 1 { // no real row is an exception
				tolerated = 0
			}
			if !holds || float64(broken) <= tolerated {
				continue
			}

			text := fmt.Sprintf("%d "+rule.violation+"; on the source %d%s", rule.after*was.step, parent, rule.before*was.step,
				estimated)
			if rule.before == 0 {
				db.Report.BreakRule(t.Label(), was.ref.Columns[0], "breaks a rule: "+text)
			} else {
				db.Reportf(t, fidelity.CheckRule, "%s", text)
			}
		}
	}
}
