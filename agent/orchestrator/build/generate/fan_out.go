package generate

import (
	"context"
	"fmt"
	"math"

	"foreshadow/agent/orchestrator/build/dataset"
	"foreshadow/agent/orchestrator/build/fidelity"
	"foreshadow/agent/orchestrator/build/inspect"
	"foreshadow/sql/quote"
)

// fanOutLimit is the largest table whose references are measured, because measuring is expensive.
const fanOutLimit = 500_000

// fanOut describes how the rows of a foreign key are distributed over the parents; see fan_out.sql.
type fanOut struct {
	ref                                *foreignKey
	parents, families, children, older int64
	single, repeats                    int64
}

func ratio(a, b int64) float64 { return float64(a) / float64(max(1, b)) }

func measureFanOut(ctx context.Context, db *dataset.Session, t *table, ref *foreignKey) (fanOut, error) {
	older := "false"
	kind := "NULL::text"
	if t.HasCreationTime() && ref.parent.HasCreationTime() {
		older = fmt.Sprintf("%s + interval '24 hours' < %s", t.Time.At("t"), ref.parent.Time.At("p"))
	}
	if s := t.subject; s != nil && s.foreignKey == ref && len(s.once) > 0 {
		kind = fmt.Sprintf("CASE WHEN %s THEN %s END", s.isOnce(), s.kind)
	}

	m := fanOut{ref: ref}
	query := quote.Fill(sqlFile("fan_out"), quote.Fields{
		"parent":      ref.parent,
		"child":       t,
		"refers":      ref.On("p", "t"),
		"reference":   ref.ColumnIdent(),
		"is_older":    older,
		"single_kind": kind,
	})
	if err := db.Scan(ctx, query, &m.parents, &m.families, &m.children, &m.older, &m.single, &m.repeats); err != nil {
		return m, fmt.Errorf("measure fan-out of %s: %w", ref.Name, err)
	}
	return m, nil
}

// MeasureFanOuts records the distribution of children over parents before the tables grow.
func (g *Generator) MeasureFanOuts(ctx context.Context) error {
	return g.db.RunParallel(ctx, len(g.schema.tables), func(ctx context.Context, db *dataset.Session, i int) error {
		t := g.schema.tables[i]
		for _, ref := range t.fks {
			if t.Rows == 0 || ref.parent.NewRows == 0 {
				continue
			}
			if len(ref.Columns) > 1 || max(t.Rows+t.NewRows, ref.parent.Rows+ref.parent.NewRows) > fanOutLimit {
				db.Reportf(t, fidelity.CheckFanOut, "%s: not examined, because it has several columns or over %d rows",
					ref.Name, fanOutLimit)
				continue
			}

			m, err := measureFanOut(ctx, db, t, ref)
			if err != nil {
				return err
			}
			t.fanOuts = append(t.fanOuts, m)
		}
		return nil
	})
}

// ReportFanOuts compares each reference with the source, and reports the rules that only the source's rows obey.
func (g *Generator) ReportFanOuts(ctx context.Context, db *dataset.Session, base *dataset.Table) error {
	t := g.schema.plans[base]
	for _, was := range t.fanOuts {
		is, err := measureFanOut(ctx, db, t, was.ref)
		if err != nil {
			return err
		}
		parent := was.ref.parent.Label()
		db.Reportf(t, fidelity.CheckFanOut, "%s: %.1f %% of %s have rows, %.2f each; on the source %.1f %%, %.2f each",
			was.ref.Name,
			100*ratio(is.families, is.parents), parent, ratio(is.children, is.families),
			100*ratio(was.families, was.parents), ratio(was.children, was.families))

		for _, rule := range []struct {
			violation                  string
			before, rows, after, added int64
		}{
			{"rows are older than their row of %s", was.older, was.children, is.older, t.NewRows},
			{"rows repeat what a row of %s has only once", was.repeats, was.single, is.repeats, is.single - was.single},
			{"rows of %s have no row in this table", was.parents - was.families, was.parents, is.parents - is.families,
				was.ref.parent.NewRows},
		} {
			usual := ratio(rule.before, rule.rows)
			broken := rule.after - rule.before
			holds := rule.rows >= inspect.MinRows && usual <= 1-inspect.MatchThreshold
			expected := usual * float64(rule.added)
			if holds && float64(broken) > expected+3*math.Sqrt(expected)+(1-inspect.MatchThreshold)*float64(rule.added) {
				db.Reportf(t, fidelity.CheckRule, "%d "+rule.violation+"; on the source %d", rule.after, parent, rule.before)
			}
		}
	}
	return nil
}
