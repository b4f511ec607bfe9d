// Package statistics computes the inputs of forecasts from the captured tables: row counts, creation times, extreme
// values and lengths, and change counts. It reads the current rows and the change log, and writes nothing.
package statistics

import (
	"context"
	_ "embed"
	"fmt"
	"strings"
	"time"

	"encoding/json"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
	"math"
)

//go:embed statements.sql
var statementsSQL string

var statement = duckdb.Templates(statementsSQL, nil)

// Columns describes a captured table. View holds its current rows, in columns c0, c1, ... of the DuckDB types in Types.
type Columns struct {
	View     string
	Relation change.Relation
	Types    []string
	Revision uint64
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

// Revision returns a number that changes whenever a table's rows may have changed, or 0 if the table is not captured.
func (s *Statistics) Revision(oid uint32) uint64 {
	t, _ := s.columns(oid)
	return t.Revision
}

// RowCount counts a table's current rows.
func (s *Statistics) RowCount(_ context.Context, oid uint32) (n int64, err error) {
	t, err := s.columns(oid)
	if err == nil {
		err = duckdb.First(s.read("SELECT count(*) FROM " + t.View)).Scan(&n)
	}
	return n, err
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
	rows, err := s.read(statement("daily", "view", base, "at", at, "aggregates", "count(*)::DOUBLE"))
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
func (s *Statistics) TimeColumns(_ context.Context, oid uint32) (out []forecast.TimeColumn, err error) {
	t, err := s.columns(oid)
	if err != nil {
		return nil, err
	}
	var times []string
	for i, typ := range t.Types {
		c := forecast.TimeColumn{Name: t.Relation.Columns[i].Name}
		at, err := s.pointInTime(t.View, i, typ, c.Name)
		if err == nil && at != "" {
			err = duckdb.First(s.read(statement("timeColumn", "view", t.View, "at", at))).
				Scan(&c.Rows, &c.Nulls, &c.Future, &c.Days, &c.First, &c.Last)
			out, times = append(out, c), append(times, at)
		}
		if err != nil {
			return nil, err
		}
	}
	if _, found := forecast.CreatedColumn(out); found {
		return out, nil
	}

	for i, at := range times {
		sql := statement("timeOrder", "view", t.View, "at", at, "key", t.integerKey())
		if err := duckdb.First(s.read(sql)).Scan(&out[i].KeyOrder, &out[i].RowOrder); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// integerKey returns SQL for the first integer column of the table's key, or a constant if there is none.
func (t Columns) integerKey() string {
	for i, c := range t.Relation.Columns {
		if c.Key && (strings.HasSuffix(t.Types[i], "INT") || t.Types[i] == "INTEGER") {
			return fmt.Sprintf("c%d", i)
		}
	}
	return "0"
}

// ChangeCounts counts captured changes by table and bucket of time, in that order.
func (s *Statistics) ChangeCounts(_ context.Context, since time.Time, bucket time.Duration) ([]forecast.ChangeBucket, error) {
	if since.IsZero() {
		since = time.Unix(0, 0)
	}
	return duckdb.Collect[forecast.ChangeBucket](s.read(statement("changeCounts"), since, bucket.Microseconds()))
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

// ColumnUses returns the null counts and extremes of the requested columns, in order. created names the column with the
// rows' creation time, or is empty. Only numbers, timestamps and text lengths have extremes.
func (s *Statistics) ColumnUses(_ context.Context, oid uint32, requests []forecast.ColumnRequest,
	created string) ([]forecast.ColumnUse, error) {
	if len(requests) == 0 {
		return nil, nil
	}
	base, at, typ, err := s.column(oid, created)
	if err != nil {
		return nil, err
	}
	by, err := s.pointInTime(base, at, typ, created)
	if err != nil {
		return nil, err
	}
	var aggregates []string
	extremes := make([]string, len(requests))
	for i, w := range requests {
		_, at, typ, err := s.column(oid, w.Name)
		if err != nil {
			return nil, err
		}
		switch {
		case w.Length && typ == "VARCHAR":
			extremes[i] = fmt.Sprintf("length(c%d)::DOUBLE", at)
		case w.Length || w.OnlyNulls:
			extremes[i] = "NULL::DOUBLE"
		case timed(typ):
			extremes[i] = fmt.Sprintf("CASE WHEN isfinite(c%[1]d) THEN epoch(try_cast(c%[1]d AS TIMESTAMP)) END", at)
		default:
			extremes[i] = fmt.Sprintf("try_cast(c%d AS DOUBLE)", at)
		}
		aggregates = append(aggregates, fmt.Sprintf("count(*) - count(c%d), min(%s), max(%[2]s)", at, extremes[i]))
	}

	rows, err := s.read("SELECT " + strings.Join(aggregates, ", ") + " FROM " + base)
	if err != nil {
		return nil, err
	}
	out := make([]forecast.ColumnUse, len(requests))
	for i, w := range requests {
		r := rows[0][3*i:]
		out[i] = forecast.ColumnUse{ColumnRequest: w, Nulls: r[0].(int64), Min: finite(r[1]), Max: finite(r[2])}
	}
	if by == "" {
		return out, nil
	}
	return out, s.usesByDay(base, by, extremes, out)
}

// usesByDay adds the running maximum per day of creation.
func (s *Statistics) usesByDay(base, created string, extremes []string, out []forecast.ColumnUse) error {
	rows, err := s.read(statement("daily", "view", base, "at", created, "aggregates", "max("+strings.Join(extremes, "), max(")+")"))
	if err != nil || len(rows) == 0 {
		return err
	}
	for i := range out {
		u := &out[i]
		u.Start = rows[0][0].(time.Time)
		most := math.NaN()
		for _, r := range rows {
			for at := int(r[0].(time.Time).Sub(u.Start) / (24 * time.Hour)); len(u.Daily) < at; {
				u.Daily = append(u.Daily, most)
			}
			if v := finite(r[i+1]); !math.IsNaN(v) && !(v <= most) {
				most = v
			}
			u.Daily = append(u.Daily, most)
		}
	}
	return nil
}

// finite returns v if it is a finite number, and otherwise NaN.
func finite(v any) float64 {
	if f, ok := v.(float64); ok && !math.IsInf(f, 0) {
		return f
	}
	return math.NaN()
}

// SchemaStatements returns the schema changes that the event trigger reported after a time, in commit order.
func (s *Statistics) SchemaStatements(_ context.Context, after time.Time) ([]change.Statement, error) {
	rows, err := s.read("SELECT commit_time, xid, after FROM log WHERE op = $1 AND epoch_us(commit_time) > $2 ORDER "+
		"BY lsn, seq", int32(change.DDL), after.UnixMicro())
	if err != nil {
		return nil, err
	}
	var out []change.Statement
	for _, r := range rows {
		var message struct {
			Tag, Statement string
			Objects        []string
			Path           string `json:"search_path"`
		}
		if json.Unmarshal([]byte(r[2].(string)), &message) != nil {
			continue // any user can send a message with the trigger's prefix
		}
		xid, _ := r[1].(int64)
		out = append(out, change.Statement{At: duckdb.Time(r[0]).UTC(), XID: uint32(xid), Tag: message.Tag,
			Text: message.Statement, Objects: message.Objects, Path: message.Path})
	}
	return out, nil
}
