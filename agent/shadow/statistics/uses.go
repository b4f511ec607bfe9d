package statistics

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/forecast"
)

// ColumnUses returns the null counts and extremes of the requested columns, in order. created names the column with the
// rows' creation time, or is empty. Only numbers, timestamps and text lengths have extremes.
func (s *Statistics) ColumnUses(_ context.Context, oid uint32, wishes []forecast.ColumnRequest,
	created string) ([]forecast.ColumnUse, error) {
	if len(wishes) == 0 {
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
	columns, extremes := make([]string, len(wishes)), make([]string, len(wishes))
	for i, w := range wishes {
		_, at, typ, err := s.column(oid, w.Name)
		if err != nil {
			return nil, err
		}
		columns[i] = fmt.Sprintf("c%d", at)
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
	}
	out, err := s.usesNow(base, columns, extremes, wishes)
	if err != nil || by == "" {
		return out, err
	}
	return out, s.usesByDay(base, by, extremes, out)
}

func (s *Statistics) usesNow(base string, columns, extremes []string,
	wishes []forecast.ColumnRequest) ([]forecast.ColumnUse, error) {
	var sql []string
	for i, e := range extremes {
		sql = append(sql, fmt.Sprintf("count(*) - count(%s), min(%s), max(%s)", columns[i], e, e))
	}
	rows, err := s.read("SELECT " + strings.Join(sql, ", ") + " FROM " + base)
	if err != nil {
		return nil, err
	}
	out := make([]forecast.ColumnUse, len(wishes))
	for i, w := range wishes {
		out[i] = forecast.ColumnUse{ColumnRequest: w, Nulls: rows[0][3*i].(int64), Min: finite(rows[0][3*i+1]),
			Max: finite(rows[0][3*i+2])}
	}
	return out, nil
}

// usesByDay adds the running maximum per day of creation.
func (s *Statistics) usesByDay(base, created string, extremes []string, out []forecast.ColumnUse) error {
	rows, err := s.read(fmt.Sprintf("SELECT %[1]s::DATE AS day, max(%[2]s) FROM %[3]s WHERE isfinite(%[1]s) AND "+
		"try_cast(%[1]s AS TIMESTAMP) <= now()::TIMESTAMP AND %[1]s::DATE > DATE '1900-01-01' "+
		"GROUP BY day ORDER BY day", created, strings.Join(extremes, "), max("), base))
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
		var told struct {
			Tag, Statement string
			Objects        []string
			Path           string `json:"search_path"`
		}
		if json.Unmarshal([]byte(r[2].(string)), &told) != nil {
			continue // any user can send a message with the trigger's prefix
		}
		xid, _ := r[1].(int64)
		out = append(out, change.Statement{At: duckdb.Time(r[0]).UTC(), XID: uint32(xid), Tag: told.Tag,
			Text: told.Statement, Objects: told.Objects, Path: told.Path})
	}
	return out, nil
}
