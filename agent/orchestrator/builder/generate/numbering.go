package generate

import (
	"context"
	"slices"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// scope returns the columns of a key within which its number counts.
func (k *key) scope() []string {
	return slices.DeleteFunc(slices.Clone(k.Columns), func(name string) bool { return name == k.number.Name })
}

// readFirstNumber finds out whether each parent's rows are numbered without gaps, from 0 or 1.
func (p keyPlanner) readFirstNumber(ctx context.Context, t *table, k *key, f *foreignKey) error {
	if !k.number.IsInteger() || k.Predicate != "" || k.Expression {
		return nil
	}
	return p.db.Scan(ctx, quote.Fill(sqlFile("first_number"), quote.Fields{
		"number":    k.number,
		"table":     t,
		"scope":     quote.List(k.scope(), quote.Ident),
		"is_chosen": t.isChosen("t", k.scope(), t.parentStep(f)),
		"threshold": inspect.MatchThreshold,
		"min_rows":  inspect.MinRows,
	}), &k.firstNumber)
}

// continueNumbers numbers the staged rows without gaps, after the existing rows of their parents. It returns false if
// the type or a check constraint prevents that.
func (r *repairer) continueNumbers(ctx context.Context, k *key) (bool, error) {
	order := "t." + k.number.Ident()
	if r.t.HasCreationTime() {
		order = "t." + r.t.Time.Ident() + ", " + order
	}
	return succeeded(r.db.Run(ctx, quote.Fill(sqlFile("continue_numbers"), quote.Fields{
		"stage":  r.t.stageName,
		"table":  r.t,
		"number": k.number,
		"first":  *k.firstNumber,
		"scope":  quote.List(k.scope(), quote.Ident),
		"order":  order,
	})))
}

// recordCounters tells later steps how far the counted columns of a table have advanced.
func (t *table) recordCounters() {
	for _, c := range t.Columns {
		var step int64
		if c == t.counter() && c.Form.Clock == nil && t.step > 0 {
			step = t.step
			c.Advanced = dataset.Advance{From: t.highestKey, To: t.highestKey + step}
		}
		if u := t.unique[c.Name]; u != nil && u.base > 0 && u.step == 0 {
			c.Advanced = dataset.Advance{From: u.base - step, To: u.base + t.NewRows}
		}
	}
}
