package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/quote"
)

// namesKind reports whether a column probably tells what kind of thing or event a row is.
func namesKind(c *dataset.Column) bool {
	if c.IsText() || c.Enum {
		return c.NameContains("kind", "type", "activity", "action", "event")
	}
	return c.IsInteger() && c.NameContains("kind", "type")
}

// readKindColumns finds the columns that divide a table's rows into kinds. The name is not enough: transaction_id would
// make each row a separate kind, for which there is no model.
func (in Inspector) readKindColumns(ctx context.Context, t *dataset.Table) error {
	for _, c := range dataset.Filter(t.Columns, namesKind) {
		query := quote.Fill(`SELECT count(*) <= {max_kinds} OR avg(n) >= {min_rows}
			FROM (SELECT count(*) AS n FROM {sample} WHERE t.{column}::text <> '' GROUP BY t.{column}) kinds`,
			quote.Fields{"max_kinds": MaxKinds, "min_rows": MinRows, "sample": t.SmallSample(), "column": c})
		if err := in.DB.Scan(ctx, query, &c.IsKind); err != nil {
			return err
		}
	}
	return nil
}

// ReadTraitsOfStates examines SQL conditions on the rows t of a FROM item. For each that depends on the state, it returns SQL
// for the value that all rows in the state of t have, which is NULL if they differ. For the others it returns "".
func ReadTraitsOfStates(ctx context.Context, db *dataset.Session, state *dataset.Column, from string,
	conditions []string) ([]string, error) {
	if len(conditions) == 0 {
		return nil, nil
	}
	query := quote.Fill(`SELECT t.{state}::text, count(*)::float8, ARRAY[{shares}] FROM {from}
		WHERE t.{state} IS NOT NULL GROUP BY 1 ORDER BY 1`, quote.Fields{
		"state":  state,
		"from":   from,
		"shares": quote.List(conditions, func(c string) string { return "avg(((" + c + ") IS TRUE)::integer)::float8" }),
	})

	var states []stateTraits
	var row stateTraits
	err := db.EachRow(ctx, query, []any{&row.name, &row.rows, &row.shares}, func() {
		states = append(states, stateTraits{row.name, row.rows, slices.Clone(row.shares)})
	})

	expected := make([]string, len(conditions))
	for i := range conditions {
		var cases strings.Builder
		for _, s := range dataset.Filter(states, func(s stateTraits) bool { return s.determines(i, states) }) {
			fmt.Fprintf(&cases, " WHEN %s THEN %t", quote.Literal(s.name), s.shares[i] == 1)
		}
		if cases.Len() > 0 {
			expected[i] = fmt.Sprintf("CASE t.%s::text%s END", state, cases.String())
		}
	}
	return expected, err
}

// stateTraits describes the rows in one state.
type stateTraits struct {
	name   string
	rows   float64
	shares []float64 // of the rows that meet each condition
}

// determines reports whether a condition has one value in this state, although at least 10 exceptions would be expected
// if its rows were like those of another state.
func (s stateTraits) determines(condition int, all []stateTraits) bool {
	share := s.shares[condition]
	differs := func(other stateTraits) bool {
		return other.rows >= minEvidence && max(share-other.shares[condition], other.shares[condition]-share)*s.rows >= 10
	}
	return (share == 0 || share == 1) && slices.ContainsFunc(all, differs)
}
