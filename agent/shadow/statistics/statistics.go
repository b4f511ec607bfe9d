// Package statistics computes the inputs of forecasts from the captured tables: row counts, creation times, extreme
// values and lengths, and change counts. It reads the current rows and the change log, and writes nothing.
package statistics

import (
	"context"
	_ "embed"
	"fmt"
	"strings"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
)

// Columns describes a captured table. View holds its current rows, in columns c0, c1, ... of the DuckDB types in Types.
type Columns struct {
	View     string
	Relation change.Relation
	Types    []string
}

// Statistics reads from a shadow's file. Its methods may be called concurrently.
type Statistics struct {
	read    func(sql string, args ...any) ([][]any, error)
	columns func(oid uint32) (Columns, error)
}

// New returns a Statistics. read runs a small query, and columns describes a table after merging its changes.
func New(read func(string, ...any) ([][]any, error), columns func(oid uint32) (Columns, error)) *Statistics {
	return &Statistics{read: read, columns: columns}
}

// column returns a table's view and a column's index and type. If name is empty, it returns only the view.
func (s *Statistics) column(oid uint32, name string) (view string, at int, typ string, err error) {
	t, err := s.columns(oid)
	if err != nil || name == "" {
		return t.View, 0, "", err
	}
	for i, c := range t.Relation.Columns {
		if c.Name == name {
			return t.View, i, t.Types[i], nil
		}
	}
	return "", 0, "", sqlerr.New(sqlerr.UndefinedColumn, "column %q does not exist", name)
}

// RowCount counts a table's current rows.
func (s *Statistics) RowCount(_ context.Context, oid uint32) (int64, error) {
	base, _, _, err := s.column(oid, "")
	if err != nil {
		return 0, err
	}
	rows, err := s.read("SELECT count(*) FROM " + base)
	if err != nil {
		return 0, err
	}
	return rows[0][0].(int64), nil
}

func timed(typ string) bool { return typ == "DATE" || strings.HasPrefix(typ, "TIMESTAMP") }

// pointInTime returns SQL for column i as a timestamp, or "" if it holds none. Numbers are scaled by forecast.Ticks.
func (s *Statistics) pointInTime(base string, i int, typ, name string) (string, error) {
	column := fmt.Sprintf("c%d", i)
	number := strings.HasSuffix(typ, "INT") || strings.HasSuffix(typ, "INTEGER") || typ == "DOUBLE" ||
		strings.HasPrefix(typ, "DECIMAL")
	if timed(typ) {
		return column, nil
	}
	if !number || !forecast.NamesTime(name) {
		return "", nil
	}
	rows, err := s.read(fmt.Sprintf("SELECT min(%[1]s)::DOUBLE, max(%[1]s)::DOUBLE FROM %[2]s WHERE %[1]s > 0",
		column, base))
	if err != nil {
		return "", err
	}
	ticks := forecast.Ticks(finite(rows[0][0]), finite(rows[0][1]))
	if ticks == 0 {
		return "", nil
	}
	return fmt.Sprintf("(CASE WHEN %s > 0 THEN make_timestamp((%[1]s::DOUBLE * %g)::BIGINT) END)", column,
		1e6/float64(ticks)), nil
}

// DailyCounts counts a table's current rows per UTC day of a time column, ignoring future values.
func (s *Statistics) DailyCounts(_ context.Context, oid uint32, column string) (time.Time, []float64, error) {
	base, i, typ, err := s.column(oid, column)
	if err != nil {
		return time.Time{}, nil, err
	}
	at, err := s.pointInTime(base, i, typ, column)
	if err != nil {
		return time.Time{}, nil, err
	}
	if at == "" {
		return time.Time{}, nil, sqlerr.New(sqlerr.DatatypeMismatch, "column %q holds no points in time", column)
	}
	rows, err := s.read(fmt.Sprintf("SELECT %[1]s::DATE AS day, count(*)::DOUBLE FROM %[2]s WHERE isfinite(%[1]s) AND "+
		"try_cast(%[1]s AS TIMESTAMP) <= now()::TIMESTAMP "+
		"AND %[1]s::DATE > DATE '1900-01-01' GROUP BY day ORDER BY day", at, base))
	if err != nil || len(rows) == 0 {
		return time.Time{}, nil, err
	}
	start := rows[0][0].(time.Time)
	var counts []float64
	for _, r := range rows {
		at := int(r[0].(time.Time).Sub(start) / (24 * time.Hour))
		for len(counts) < at {
			counts = append(counts, 0)
		}
		counts = append(counts, r[1].(float64))
	}
	return start, counts, nil
}

// TimeColumns describes a table's columns that hold points in time.
func (s *Statistics) TimeColumns(_ context.Context, oid uint32) ([]forecast.TimeColumn, error) {
	c, err := s.columns(oid)
	if err != nil {
		return nil, err
	}
	base, rel, types := c.View, c.Relation, c.Types
	var out []forecast.TimeColumn
	for i, typ := range types {
		at, err := s.pointInTime(base, i, typ, rel.Columns[i].Name)
		if err != nil {
			return nil, err
		}
		if at == "" {
			continue
		}
		rows, err := s.read(fmt.Sprintf("SELECT count(*), count(*) FILTER (%[1]s IS NULL), count(*) FILTER (%[1]s IS "+
			"NOT NULL AND coalesce(try_cast(%[1]s AS TIMESTAMP), 'infinity') > now()::TIMESTAMP), "+
			"count(DISTINCT %[1]s::DATE), min(try_cast(%[1]s AS TIMESTAMP)) FILTER (isfinite(%[1]s)), "+
			"max(try_cast(%[1]s AS TIMESTAMP)) FILTER (isfinite(%[1]s)) FROM %[2]s", at, base))
		if err != nil {
			return nil, err
		}
		r := rows[0]
		c := forecast.TimeColumn{Name: rel.Columns[i].Name, Rows: r[0].(int64), Nulls: r[1].(int64),
			Future: r[2].(int64), Days: r[3].(int64)}
		c.First, _ = r[4].(time.Time)
		c.Last, _ = r[5].(time.Time)
		out = append(out, c)
	}
	return out, nil
}

// ChangeCounts counts captured changes by table and bucket of time, in that order.
func (s *Statistics) ChangeCounts(
	_ context.Context, since time.Time, bucket time.Duration,
) ([]forecast.ChangeBucket, error) {
	if since.IsZero() {
		since = time.Unix(0, 0)
	}
	rows, err := s.read("SELECT l.oid, any_value(n.relation), to_timestamp(floor(epoch_us(l.commit_time) / $2) * $2 / "+
		"1e6) AS b, count(*) FILTER (op = 1), "+
		"count(*) FILTER (op = 2), count(*) FILTER (op = 3), sum(bytes)::BIGINT FROM log l JOIN (SELECT oid, "+
		"arg_max(relation, version) AS relation FROM shapes GROUP BY oid) n "+
		"ON n.oid = l.oid WHERE l.commit_time >= $1 GROUP BY l.oid, b ORDER BY l.oid, b", since, bucket.Microseconds())
	if err != nil {
		return nil, err
	}
	out := make([]forecast.ChangeBucket, len(rows))
	for i, r := range rows {
		out[i] = forecast.ChangeBucket{OID: uint32(r[0].(int64)), Relation: r[1].(string), At: r[2].(time.Time),
			Inserts: r[3].(int64), Updates: r[4].(int64), Deletes: r[5].(int64), Bytes: r[6].(int64)}
	}
	return out, nil
}

//go:embed transactions.sql
var transactionsSQL string

// Transactions counts the transactions since a time, grouped by their writes, most frequent first.
func (s *Statistics) Transactions(_ context.Context, since time.Time) ([]forecast.Transactions, error) {
	rows, err := s.read(transactionsSQL, since)
	if err != nil {
		return nil, err
	}
	out := make([]forecast.Transactions, len(rows))
	for i, r := range rows {
		out[i] = forecast.Transactions{Writes: strings.Split(r[0].(string), "\n"), Count: r[1].(int64)}
	}
	return out, nil
}
