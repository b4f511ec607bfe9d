package seed

import (
	"context"
	"fmt"
	"math"
	"slices"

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

func measureFanOut(ctx context.Context, db *session, t *table, ref *foreignKey) (fanOut, error) {
	older, kind := "false", "NULL::text"
	if t.created() && ref.parent.created() {
		older = fmt.Sprintf("%s + interval '24 hours' < %s", t.time.at("t"), ref.parent.time.at("p"))
	}
	if s := t.subject; s != nil && s.foreignKey == ref && len(s.once) > 0 {
		kind = fmt.Sprintf("CASE WHEN %s THEN %s END", s.isOnce(), s.kind)
	}

	m := fanOut{ref: ref}
	row := db.row(ctx, sqlFile("fan_out"), ref.parent.from(), t.from(), ref.on("p", "t"), quote.Ident(ref.columns[0]), older, kind)
	if err := row.Scan(&m.parents, &m.families, &m.children, &m.older, &m.single, &m.repeats); err != nil {
		return m, fmt.Errorf("measure fan-out of %s: %w", ref.name, err)
	}
	return m, nil
}

func (f *finisher) fanOutsBefore(ctx context.Context) error {
	return f.db.runParallel(ctx, f.report, len(f.tables), func(ctx context.Context, db *session, report *Report, i int) error {
		t := f.tables[i]
		for _, ref := range t.fks {
			if t.n == 0 || ref.parent.m == 0 {
				continue
			}
			if len(ref.columns) > 1 || max(t.n+t.m, ref.parent.n+ref.parent.m) > fanOutLimit {
				report.note(t, CheckFanOut, "%s: not examined, because it has several columns or over %d rows", ref.name, fanOutLimit)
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

// reportFanOuts compares each reference with the source, and reports the rules that only the source's rows obey.
func reportFanOuts(ctx context.Context, db *session, report *Report, t *table) error {
	for _, was := range t.fanOuts {
		is, err := measureFanOut(ctx, db, t, was.ref)
		if err != nil {
			return err
		}
		parent := was.ref.parent.label()
		report.note(t, CheckFanOut, "%s: %.1f %% of %s have rows, %.2f each; on the source %.1f %%, %.2f each", was.ref.name,
			100*ratio(is.families, is.parents), parent, ratio(is.children, is.families),
			100*ratio(was.families, was.parents), ratio(was.children, was.families))

		for _, rule := range []struct {
			violation                  string
			before, rows, after, added int64
		}{
			{"rows are older than their row of %s", was.older, was.children, is.older, t.m},
			{"rows repeat what a row of %s has only once", was.repeats, was.single, is.repeats, is.single - was.single},
			{"rows of %s have no row in this table", was.parents - was.families, was.parents, is.parents - is.families, was.ref.parent.m},
		} {
			usual, broken := ratio(rule.before, rule.rows), rule.after-rule.before
			holds := rule.rows >= minAgedRows && usual <= 1-matchThreshold
			expected := usual * float64(rule.added)
			if holds && float64(broken) > expected+3*math.Sqrt(expected)+(1-matchThreshold)*float64(rule.added) {
				report.note(t, CheckRule, "%d "+rule.violation+"; on the source %d", rule.after, parent, rule.before)
			}
		}
	}
	return nil
}

// RulesFirst returns the report's rows, beginning with the rules that could not be kept.
func (r *Report) RulesFirst() []Row {
	isRule := func(row Row) bool { return row.Check == CheckRule }
	return append(filter(r.Rows, isRule), slices.DeleteFunc(slices.Clone(r.Rows), isRule)...)
}
