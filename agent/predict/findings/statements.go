package findings

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/sql/statement"
)

// busyStatement is an entry of pg_stat_statements. Findings name it by QueryID, because not all of their readers may
// see its text.
type busyStatement struct {
	QueryID                int64
	Text                   string
	Calls, Rate, TimeShare float64
	Blocks, Rows, Seconds  float64 // per call
	Timeout, Slowest       float64 // seconds, for the role that is nearest to its timeout; 0 without one
	Deviation              float64 // the standard deviation of that role's seconds per call
	ResetAt                float64 // of the counters, in seconds since 1970

	Days []dailyCost `json:"-"` // oldest first; the last one has replaced Rate and the values per call

	parsed statement.Statement
}

// statementObject names the use of a table by a statement.
func statementObject(table string, queryID int64) string { return fmt.Sprintf("%s:%d", table, queryID) }

// searches reports whether a B-tree on a relation could serve the condition of a parameter.
func searches(p statement.Parameter, relation int) bool {
	compares := p.Place == statement.Equal || p.Place == statement.In || p.Place == statement.Range
	return compares && !p.Negated && slices.Contains(p.Relations, relation)
}

// searchedColumns returns the columns of a relation that the statement compares with values, or else joins by.
func (s *busyStatement) searchedColumns(relation int) (columns []string) {
	for _, p := range s.parsed.Parameters {
		if searches(p, relation) && p.Expression == "" {
			columns = append(columns, p.Column)
		}
	}
	if len(columns) > 0 {
		return columns
	}

	for _, j := range s.parsed.Joins {
		if j.Left == relation {
			columns = append(columns, j.LeftColumn)
		} else if j.Right == relation {
			columns = append(columns, j.RightColumn)
		}
	}
	return columns
}

// checkStatements judges the busiest statements by their counters. It plans and runs none of them on the primary.
func checkStatements(ctx context.Context, f *finder) error {
	var schema, since string
	err := f.db.QueryRow(ctx, script("statements_extension")).Scan(&schema, &since)
	if errors.Is(err, pgx.ErrNoRows) {
		f.list.gaps++ // neither checked nor failed
		return nil
	}
	if err != nil {
		return err
	}

	sql := strings.NewReplacer("{schema}", schema, "{since}", since).Replace(script("statements"))
	busy, err := query[busyStatement](ctx, f.db, sql, conninfo.Own)
	if err != nil {
		return err
	}
	for _, s := range busy {
		s.parsed, _ = statement.Parse(s.Text) // an invalid text has no relations
		s.readTrend(f)
		if err := checkCost(ctx, f, s); err != nil {
			return err
		}
		for i := range s.parsed.Relations {
			if err := checkPartitionLocks(ctx, f, s, i); err != nil {
				return err
			}
		}
	}
	return nil
}

// has reports whether a finding has been added.
func (l *List) has(kind, object string) bool {
	return slices.ContainsFunc(l.Findings, func(f Finding) bool { return f.Kind == kind && f.Object == object })
}
