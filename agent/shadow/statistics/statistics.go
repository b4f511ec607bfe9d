// Package statistics computes the inputs of forecasts from the captured tables: row counts, creation times, extreme
// values and lengths, and change counts. It reads the current rows and the change log, and writes nothing.
// The scans of a large table are reused while few of its rows change; RowCount decides when they are outdated.
package statistics

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/forecast"
	"foreshadow/sql/keyform"
	"foreshadow/sql/sqlerr"
)

const day = 24 * time.Hour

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

	baselines baselines
}

// New returns a Statistics. read runs a small query, and columns describes a table after merging its changes.
func New(read func(string, ...any) ([][]any, error), columns func(oid uint32) (Columns, error)) *Statistics {
	return &Statistics{read: read, columns: columns, baselines: baselines{byView: map[string]*baseline{}}}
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

// RowCount counts a table's current rows. It discards the table's earlier scans if too many rows have changed since.
func (s *Statistics) RowCount(_ context.Context, oid uint32) (n int64, err error) {
	t, err := s.columns(oid)
	if err != nil {
		return 0, err
	}
	if err := duckdb.First(s.read("SELECT count(*) FROM " + t.View)).Scan(&n); err != nil {
		return 0, err
	}
	return n, s.checkBaseline(t.View, n)
}

func timed(typ string) bool { return typ == "DATE" || strings.HasPrefix(typ, "TIMESTAMP") }

// timeColumn is a column that holds points in time. Its methods return SQL.
type timeColumn struct {
	name, typ string // in DuckDB
	ticks     int64  // units per second of a Unix time, or 0

	clock *keyform.Clock // set if the column is a key that contains a time
}

// isEncoded reports whether the column has another type than a date or timestamp.
func (c timeColumn) isEncoded() bool { return c.ticks > 0 || c.clock != nil }

// Micros returns the time in microseconds since 1970, or NULL if it is infinite or beyond the range of timestamps.
// Casts of a TIMESTAMPTZ would be many times slower, because they consult the time zone's calendar for each row.
func (c timeColumn) Micros() string {
	switch {
	case c.clock != nil:
		return "try_cast(" + c.clock.Seconds(c.name) + " * 1e6 AS BIGINT)"
	case c.ticks > 0:
		return fmt.Sprintf("(CASE WHEN %s > 0 THEN (%[1]s::DOUBLE * %g)::BIGINT END)", c.name, 1e6/float64(c.ticks))
	case c.typ == "DATE":
		return "epoch_us(try_cast(" + c.name + " AS TIMESTAMP))"
	}
	return "epoch_us(" + c.name + ")"
}

// Value returns an expression that sorts like the time, and is NULL if the row has none.
func (c timeColumn) Value() string {
	if c.isEncoded() {
		return c.Micros()
	}
	return c.name
}

// Now returns the current time in the type of Value.
func (c timeColumn) Now() string {
	if c.isEncoded() {
		return "epoch_us(now())"
	}
	return "now()::" + c.typ
}

// since returns the condition that the time is on or after a midnight, in a form that lets DuckDB skip row groups.
func (c timeColumn) since(midnight time.Time) string {
	if c.clock != nil {
		return fmt.Sprintf("%s >= %d", c.Micros(), midnight.UnixMicro())
	}
	if c.ticks > 0 {
		return fmt.Sprintf("%s >= %d", c.name, midnight.Unix()*c.ticks)
	}
	return fmt.Sprintf("%s >= '%s'::%s", c.name, midnight.Format(time.DateOnly), c.typ)
}

// pointInTime describes column i, or returns nil if it holds no times. Numbers are scaled by forecast.Ticks.
func (s *Statistics) pointInTime(view string, i int, typ, name string) (*timeColumn, error) {
	c := &timeColumn{name: fmt.Sprintf("c%d", i), typ: typ}
	number := strings.HasSuffix(typ, "INT") || strings.HasSuffix(typ, "INTEGER") || typ == "DOUBLE" ||
		strings.HasPrefix(typ, "DECIMAL")
	if timed(typ) {
		return c, nil
	}
	if !number || !forecast.NamesTime(name) {
		return nil, nil
	}

	rows, newer, err := s.scanWithNewer(view, func(from string) string {
		return fmt.Sprintf("SELECT min(%[1]s)::DOUBLE, max(%[1]s)::DOUBLE FROM %[2]s WHERE %[1]s > 0", c.name, from)
	})
	if err != nil {
		return nil, err
	}
	if c.ticks = forecast.Ticks(extremes(slices.Concat(rows, newer), 0)); c.ticks == 0 {
		return nil, nil
	}
	return c, nil
}

// timeInKey describes column i, or returns nil unless it is a key that contains its time, such as a UUIDv7.
func (s *Statistics) timeInKey(view string, i int, typ string) (*timeColumn, error) {
	if !slices.Contains([]string{"UUID", "VARCHAR", "BIGINT"}, typ) {
		return nil, nil
	}
	c := &timeColumn{name: fmt.Sprintf("c%d", i), typ: typ}
	rows, _, err := s.scan(s.baselines.of(view), fmt.Sprintf(
		"SELECT left(%[1]s::VARCHAR, 100) FROM %[2]s WHERE %[1]s IS NOT NULL ORDER BY %[1]s DESC LIMIT %[3]d",
		c.name, view, keyform.SampleSize))
	if err != nil {
		return nil, err
	}

	sample := keyform.Sample{Now: time.Now()}
	for _, row := range rows {
		sample.Keys = append(sample.Keys, row[0].(string))
	}
	form := keyform.Infer(sample)
	if form.Clock == nil || form.Kind == keyform.Number && typ == "VARCHAR" { // other texts may not be numbers
		return nil, nil
	}
	c.clock = form.Clock
	return c, nil
}

// creationTime is like pointInTime for a column that has been chosen as the creation time.
func (s *Statistics) creationTime(view string, i int, typ, name string) (*timeColumn, error) {
	if c, err := s.pointInTime(view, i, typ, name); c != nil || err != nil {
		return c, err
	}
	return s.timeInKey(view, i, typ)
}

// DailyCounts counts a table's current rows per UTC day of a time column, ignoring future values. The counts for the
// days before the table's baseline may be those of an earlier scan.
func (s *Statistics) DailyCounts(_ context.Context, oid uint32, column string) (time.Time, []float64, error) {
	view, i, typ, err := s.column(oid, column)
	if err != nil {
		return time.Time{}, nil, err
	}

	created, err := s.creationTime(view, i, typ, column)
	if err != nil {
		return time.Time{}, nil, err
	}
	if created == nil {
		return time.Time{}, nil, sqlerr.New(sqlerr.DatatypeMismatch, "column %q holds no points in time", column)
	}
	rows, err := s.countByDay(view, created)
	if rows = datedRows(rows); err != nil || len(rows) == 0 {
		return time.Time{}, nil, err
	}

	start := dayOf(rows[0])
	counts := make([]float64, dayOf(rows[len(rows)-1]).Sub(start)/day+1)
	for _, r := range rows {
		counts[dayOf(r).Sub(start)/day] = r[1].(float64)
	}
	return start, counts, nil
}

// countByDay returns the days of creation with their numbers of rows.
func (s *Statistics) countByDay(view string, created *timeColumn) ([][]any, error) {
	query := func(from string) string {
		return statement("daily", "view", from, "created", created, "aggregates", "count(*)::DOUBLE")
	}
	b := s.baselines.of(view)
	if b == nil {
		return s.read(query(view))
	}

	isRecent := created.since(b.At.UTC().Truncate(day))
	older, _, err := s.scan(b, query(fmt.Sprintf("(FROM %s WHERE NOT %s)", view, isRecent)))
	if err != nil {
		return nil, err
	}
	if b.hasChanged.Load() {
		b = nil
	}
	recent, _, err := s.scan(b, query(fmt.Sprintf("(FROM %s WHERE %s)", view, isRecent)))
	return slices.Concat(older, recent), err
}

// datedRows returns the rows of the statement "daily" that have a day, in order. It reuses the slice.
func datedRows(rows [][]any) [][]any {
	rows = slices.DeleteFunc(rows, func(row []any) bool { return row[0] == nil })
	slices.SortFunc(rows, func(a, b []any) int { return dayOf(a).Compare(dayOf(b)) })
	return rows
}

// dayOf returns the day of a row of the statement "daily".
func dayOf(row []any) time.Time { return row[0].(time.Time) }

// TimeColumns describes a table's columns that hold points in time. If none is a creation time, it adds a key that
// contains one.
func (s *Statistics) TimeColumns(_ context.Context, oid uint32) (out []forecast.TimeColumn, err error) {
	t, err := s.columns(oid)
	if err != nil {
		return nil, err
	}
	var times []*timeColumn
	scanInto := func(sql string, to ...any) error {
		rows, _, err := s.scan(s.baselines.of(t.View), sql)
		return duckdb.First(rows, err).Scan(to...)
	}

	for i, typ := range t.Types {
		c := forecast.TimeColumn{Name: t.Relation.Columns[i].Name}
		at, err := s.pointInTime(t.View, i, typ, c.Name)
		if err == nil && at != nil {
			err = scanInto(statement("timeColumn", "view", t.View, "at", at),
				&c.Rows, &c.Nulls, &c.Future, &c.Days, &c.First, &c.Last)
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
		sql := statement("timeOrder", "view", t.View, "at", at.Value(), "key", t.integerKey())
		if err := scanInto(sql, &out[i].KeyOrder, &out[i].RowOrder); err != nil {
			return nil, err
		}
	}
	if name, _ := forecast.CreatedColumn(out); name != "" {
		return out, nil
	}

	i := t.singleKey()
	if i < 0 {
		return out, nil
	}
	at, err := s.timeInKey(t.View, i, t.Types[i])
	if at == nil {
		return out, err
	}
	c := forecast.TimeColumn{Name: t.Relation.Columns[i].Name, KeyOrder: 1}
	err = scanInto(statement("timeColumn", "view", t.View, "at", at), &c.Rows, &c.Nulls, &c.Future, &c.Days, &c.First, &c.Last)
	return append(out, c), err
}

// singleKey returns the index of the table's only key column, or -1.
func (t Columns) singleKey() int {
	isKey := func(c change.Column) bool { return c.Key }
	i := slices.IndexFunc(t.Relation.Columns, isKey)
	if slices.ContainsFunc(t.Relation.Columns[i+1:], isKey) {
		return -1
	}
	return i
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

// ColumnUses returns the null counts and extremes of the requested columns, in order. created names the column with the
// rows' creation time, or is empty. Only numbers, timestamps and text lengths have extremes. For a table with
// a baseline, the null counts may be those of an earlier scan, and the extremes may include rows that have ended since.
func (s *Statistics) ColumnUses(_ context.Context, oid uint32, requests []forecast.ColumnRequest,
	created string) ([]forecast.ColumnUse, error) {
	if len(requests) == 0 {
		return nil, nil
	}
	base, at, typ, err := s.column(oid, created)
	if err != nil {
		return nil, err
	}
	by, err := s.creationTime(base, at, typ, created)
	if err != nil {
		return nil, err
	}
	aggregates, positions, err := s.useAggregates(oid, requests)
	if err != nil {
		return nil, err
	}
	scanned, newer, err := s.scanWithNewer(base, func(from string) string {
		return statement("daily", "view", from, "created", by, "aggregates", strings.Join(aggregates, ", "))
	})
	if err != nil {
		return nil, err
	}

	rows := slices.Concat(scanned, newer)
	days := datedRows(slices.Clone(rows))
	out := make([]forecast.ColumnUse, len(requests))
	for i, w := range requests {
		u := &out[i]
		*u = forecast.ColumnUse{ColumnRequest: w, Min: math.NaN(), Max: math.NaN()}
		for _, r := range scanned { // the newer rows may be versions of these
			u.Nulls += r[positions[i].nulls].(int64)
		}
		if at := positions[i].extremes; at > 0 {
			u.Min, u.Max = extremes(rows, at)
			u.Start, u.Daily = runningMaximum(days, at+1)
		}
	}
	return out, nil
}

// usePositions locates the results for a request in a row of the statement "daily". extremes is the position of the
// minimum, which the maximum follows, or 0.
type usePositions struct{ nulls, extremes int }

// useAggregates returns the aggregates that answer the requests, without duplicates.
func (s *Statistics) useAggregates(oid uint32, requests []forecast.ColumnRequest) ([]string, []usePositions, error) {
	var aggregates []string
	add := func(group ...string) (position int) {
		if !slices.Contains(aggregates, group[0]) {
			aggregates = append(aggregates, group...)
		}
		return 1 + slices.Index(aggregates, group[0])
	}

	positions := make([]usePositions, len(requests))
	for i, w := range requests {
		_, at, typ, err := s.column(oid, w.Name)
		if err != nil {
			return nil, nil, err
		}
		column := fmt.Sprintf("c%d", at)
		positions[i].nulls = add("count(*) - count(" + column + ")")

		value := column
		switch {
		case w.Length && typ == "VARCHAR":
			value = "length(" + column + ")"
		case w.Length || w.OnlyNulls:
			continue
		case timed(typ):
			value = timeColumn{name: column, typ: typ}.Micros() + " / 1e6"
		case typ == "VARCHAR": // numbers that are kept as text
			value = "try_cast(" + column + " AS DOUBLE)"
		}
		positions[i].extremes = add("try_cast(min("+value+") AS DOUBLE)", "try_cast(max("+value+") AS DOUBLE)")
	}
	return aggregates, positions, nil
}

// runningMaximum returns the running maximum of column i at the end of each day from start. A day may have several rows.
func runningMaximum(days [][]any, i int) (start time.Time, daily []float64) {
	if len(days) == 0 {
		return start, nil
	}
	start = dayOf(days[0])
	most := math.NaN()
	for _, r := range days {
		at := int(dayOf(r).Sub(start) / day)
		for len(daily) <= at {
			daily = append(daily, most)
		}
		if v := finite(r[i]); !math.IsNaN(v) && !(v <= most) {
			most = v
		}
		daily[at] = most
	}
	return start, daily
}

// extremes combines the minimum in column i and the maximum in the next column over all rows. Each is NaN unless it is
// a finite number.
func extremes(rows [][]any, i int) (low, high float64) {
	low, high = math.Inf(1), math.Inf(-1)
	for _, r := range rows {
		if r[i] != nil {
			low, high = min(low, r[i].(float64)), max(high, r[i+1].(float64))
		}
	}
	return finite(low), finite(high)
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
