package placeholder

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/quote"
)

// Limits of the search for one set of linked columns.
const (
	maxRowKinds = 32   // kinds of rows that need different candidates
	maxTrials   = 5000 // combinations of candidates for one row
)

// placeholderSearch chooses the values of linked columns. PostgreSQL evaluates the conditions, so the search need not
// understand them.
type placeholderSearch struct {
	db      *dataset.Session
	rules   *tableRules
	columns []*placeholder
	rows    int64

	row    string // ctid of the row for which candidates are tried
	pass   searchPass
	trials int
}

// searchPass restricts the solutions for a row.
type searchPass struct {
	width   int    // how many candidates of each column are tried
	numbers string // a query for the row numbers with which the values must be valid
}

// satisfy finds values for the first invalid row, applies them to all rows that they make valid, and repeats.
func (s *placeholderSearch) satisfy(ctx context.Context, conditions []string) error {
	for range maxRowKinds {
		invalid := "NOT " + allOf(conditions)
		err := s.db.Scanf(ctx, &s.row, "SELECT ctid::text FROM %s w WHERE %s LIMIT 1", placeholderTable, invalid)
		if isRejection(err) { // a function raises an error instead of returning false
			invalid = "true"
			err = s.db.Scanf(ctx, &s.row, "SELECT ctid::text FROM %s LIMIT 1", placeholderTable)
		}
		if errors.Is(err, pgx.ErrNoRows) {
			return nil
		}
		if err != nil {
			return err
		}

		var values []string
		if values, conditions, err = s.solveRow(ctx, conditions); err != nil || values == nil {
			return err
		}
		list := strings.Join(values, ", ")
		err = s.db.Runf(ctx, "UPDATE %s w SET (%s) = (SELECT %s) WHERE %s AND %s", placeholderTable,
			quote.List(s.columns, (*placeholder).Ident), list, invalid, withValues(allOf(conditions), list))
		if isRejection(err) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// solveRow returns a select list and the conditions that it satisfies. An impossible condition does not affect the others.
func (s *placeholderSearch) solveRow(ctx context.Context, conditions []string) (values, satisfied []string, err error) {
	if values, err = s.solve(ctx, conditions); values != nil || err != nil {
		return values, conditions, err
	}

	for _, condition := range conditions {
		found, err := s.solve(ctx, append(slices.Clip(satisfied), condition))
		if err != nil {
			return nil, nil, err
		}
		if found != nil {
			values = found
			satisfied = append(satisfied, condition)
		}
	}
	return values, satisfied, nil
}

// solve begins with few candidates, because most conditions on several columns only ask which of them are NULL. It
// prefers those that suit any row number, because the values of different candidates can collide.
func (s *placeholderSearch) solve(ctx context.Context, conditions []string) ([]string, error) {
	s.trials = 0
	anyNumber := fmt.Sprintf(`SELECT "fs$n" UNION ALL SELECT generate_series(1, %d) UNION ALL SELECT %d`,
		min(40, s.rows), s.rows)
	for _, s.pass = range []searchPass{{3, anyNumber}, {maxTrials, anyNumber}, {maxTrials, `SELECT "fs$n"`}} {
		if values, err := s.extend(ctx, nil, conditions); values != nil || err != nil {
			return values, err
		}
	}
	return nil, nil
}

// extend completes a select list for the first columns by backtracking. It returns nil if it finds no solution.
func (s *placeholderSearch) extend(ctx context.Context, chosen, conditions []string) ([]string, error) {
	if len(chosen) == len(s.columns) {
		return chosen, nil
	}

	next := s.columns[len(chosen)]
	decidable := dataset.Filter(conditions, func(condition string) bool {
		used := s.rules.usedBy(condition)
		return used[len(used)-1] == next
	})

	for _, candidate := range next.candidates[:min(s.pass.width, len(next.candidates))] {
		s.trials++
		if s.trials > maxTrials {
			break
		}
		values := append(slices.Clip(chosen), candidate+" AS "+next.Ident())
		var valid bool
		err := s.db.Scanf(ctx, &valid, `SELECT NOT EXISTS (SELECT FROM (%s) n WHERE NOT %s) FROM %s w WHERE ctid = '%s'`,
			s.pass.numbers, withValues(allOf(decidable), strings.Join(values, ", ")), placeholderTable, s.row)
		if err != nil && !isRejection(err) {
			return nil, err
		}
		if !valid {
			continue
		}
		if found, err := s.extend(ctx, values, conditions); found != nil || err != nil {
			return found, err
		}
	}
	return nil, nil
}

func allOf(conditions []string) string {
	return "(" + strings.Join(append([]string{"true"}, conditions...), " AND ") + ")"
}
