// Package backtest compares two servers with a copy of today: a prediction of today made from an earlier time, and a
// plain copy of that earlier time. The orchestrator builds the three servers and calls this package to measure them.
// The package never connects to the primary, and its results contain no row values.
package backtest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/quote"
	"foreshadow/sql/statement"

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

// fanOutSQL measures the children per parent of a foreign key.
const fanOutSQL = `SELECT coalesce(avg(n), 0)::float8, coalesce(percentile_disc(0.99) WITHIN GROUP (ORDER BY n), 0)::float8
FROM (SELECT count(*) AS n FROM {table} WHERE ({key}) IS NOT NULL GROUP BY {key}) s`

// Count measures the tables and foreign keys of a server. It changes the settings of the session.
func Count(ctx context.Context, conn *pgx.Conn) (*Snapshot, error) {
	s := &Snapshot{Rows: map[string]int64{}}
	if _, err := conn.Exec(ctx, "SET statement_timeout = 0; SET search_path = pg_catalog"); err != nil {
		return nil, err
	}
	tables, err := catalog.Tables(ctx, catalog.On(conn))
	if err != nil {
		return nil, err
	}

	var fanOuts []figure
	for _, t := range tables {
		from := quote.Qualified(t.Schema, t.Name)
		if t.Kind == "r" {
			from = "ONLY " + from
		}
		var rows int64
		if err := conn.QueryRow(ctx, "SELECT count(*) FROM "+from).Scan(&rows); err != nil {
			return nil, fmt.Errorf("count the rows of %s: %w", t.Label(), err)
		}
		s.Rows[t.Label()] = rows
		if t.OID == t.Root { // a partition is counted for the forecast, but only its root is compared
			s.figures = append(s.figures, figure{Rows, t.Label(), "", float64(rows)})
		}

		for _, k := range t.ForeignKeys {
			var mean, p99 float64
			sql := quote.Fill(fanOutSQL, quote.Fields{"table": from, "key": quote.List(k.Columns, quote.Ident)})
			if err := conn.QueryRow(ctx, sql).Scan(&mean, &p99); err != nil {
				return nil, fmt.Errorf("measure %s of %s: %w", FanOut, t.Label(), err)
			}
			fanOuts = append(fanOuts, figure{FanOut, t.Label(), k.Name, mean}, figure{FanOutP99, t.Label(), k.Name, p99})
		}
	}
	s.figures = append(s.figures, fanOuts...)
	return s, nil
}
