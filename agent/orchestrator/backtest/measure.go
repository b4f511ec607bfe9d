// Package backtest compares two servers with a copy of today: a prediction of today made from an earlier time, and a
// plain copy of that earlier time. The orchestrator builds the three servers and calls this package to measure them.
// The package never connects to the primary, and its results contain no row values.
package backtest

import (
	"cmp"
	"context"
	_ "embed" // for go:embed
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/statement"
	"foreshadow/forecast"
	"foreshadow/forecast/series"

	"github.com/jackc/pgx/v5"
)

const maxStatements = 25

// Busiest returns the queries, updates and deletes that take the most time. Their constants are replaced by parameters,
// so that no value from the primary reaches a masked server. Inserts are omitted because they do the same work on every
// server.
func Busiest(load []forecast.QueryLoad) []forecast.QueryLoad {
	spent, byID := map[string]float64{}, map[string]forecast.QueryLoad{}
	for _, q := range load {
		if q.Query != "" && q.Query != series.OwnStatement && q.Fingerprint != series.Others && q.CallsPerSec.P50 > 0 {
			spent[q.Fingerprint] += q.MsPerSec.P50
			byID[q.Fingerprint] = q
		}
	}
	var out []forecast.QueryLoad
	for _, id := range slices.SortedFunc(maps.Keys(spent), func(a, b string) int {
		return cmp.Or(cmp.Compare(spent[b], spent[a]), cmp.Compare(a, b))
	}) {
		s, err := statement.Parse(byID[id].Query)
		if err == nil && (s.Kind == statement.Read || s.Kind == statement.Write) && s.Command != "INSERT" &&
			s.Text != s.Command && slices.ContainsFunc(s.Relations, userRelation) && len(out) < maxStatements {
			out = append(out, forecast.QueryLoad{Query: s.Text, RowsPerCall: byID[id].RowsPerCall})
		}
	}
	return out
}

func userRelation(r statement.Relation) bool {
	return r.Schema != "information_schema" && !strings.HasPrefix(cmp.Or(r.Schema, r.Name), "pg_")
}

// Snapshot holds the measurements of one server.
type Snapshot struct {
	Rows       map[string]int64 // of tables and partitions, by "schema.table"
	figures    []figure
	Statements []Statement // the same on every server
}

// Statement is the mean work of a statement's calls, or the reason why it could not be measured.
type Statement struct {
	Text, Plan, Failure string
	Rows, Buffers       float64
}

// figure is a number that describes a table, or one of its foreign keys.
type figure struct {
	measure, table, key string
	value               float64
}

//go:embed figures.sql
var figuresSQL string

// Count measures the tables and foreign keys of a server. It changes the settings of the session.
func Count(ctx context.Context, conn *pgx.Conn) (*Snapshot, error) {
	s := &Snapshot{Rows: map[string]int64{}}
	type query struct{ Measure, Table, Key, SQL string }
	if _, err := conn.Exec(ctx, "SET statement_timeout = 0; SET search_path = pg_catalog"); err != nil {
		return nil, err
	}
	rows, _ := conn.Query(ctx, figuresSQL) // CollectRows returns its error
	queries, err := pgx.CollectRows(rows, pgx.RowToStructByPos[query])
	if err != nil {
		return nil, fmt.Errorf("list tables and foreign keys: %w", err)
	}
	for _, q := range queries {
		var value, p99 float64
		if err := conn.QueryRow(ctx, q.SQL).Scan(&value, &p99); err != nil {
			return nil, fmt.Errorf("measure %s of %s: %w", q.Measure, q.Table, err)
		}
		switch q.Measure {
		case FanOut:
			s.figures = append(s.figures, figure{FanOut, q.Table, q.Key, value}, figure{FanOutP99, q.Table, q.Key, p99})
		case Rows:
			s.figures = append(s.figures, figure{Rows, q.Table, "", value})
			fallthrough
		default:
			s.Rows[q.Table] = int64(value)
		}
	}
	return s, nil
}
