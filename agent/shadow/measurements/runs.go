package measurements

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/forecast"
)

// SaveRun stores a forecast run and returns its ID.
func (s *Store) SaveRun(_ context.Context, run forecast.Run) (id int64, err error) {
	err = s.journal.transact(func(c *duckdb.Conn) error {
		if id, err = writeRun(c, run); err != nil {
			return err
		}
		return s.journal.note(c, kindRun, run)
	})
	if err != nil {
		return 0, fmt.Errorf("save forecast run: %w", err)
	}
	return id, nil
}

func writeRun(c *duckdb.Conn, run forecast.Run) (int64, error) {
	last, _, err := duckdb.One[int64](c, "SELECT max(run_id) FROM runs")
	if err != nil {
		return 0, err
	}
	id := last + 1
	parameters, err := json.Marshal(run.Parameters)
	if err != nil {
		return 0, err
	}
	err = c.Exec("INSERT INTO runs VALUES ($1, $2, $3, $4, $5)", id, run.StartedAt, run.Horizon.Microseconds(),
		run.Version,
		string(parameters))
	if err != nil {
		return 0, err
	}
	if err := writeResults(c, id, run.Results); err != nil {
		return 0, err
	}
	limits, changes := make([][]any, len(run.Limits)), make([][]any, len(run.Schema))
	for i, l := range run.Limits {
		limits[i] = append([]any{id, l.Kind, l.Object, l.Current, l.Max, l.Unit, l.P10, l.P50, l.P90, l.Note},
			basis(l.Basis)...)
	}
	for i, s := range run.Schema {
		changes[i] = append([]any{id, s.Relation, s.What, s.Probability, s.Within.Microseconds(), s.P10, s.P50, s.P90,
			s.Because},
			basis(s.Basis)...)
	}
	if err := c.Insert("run_limits", limitTypes, limits); err != nil {
		return 0, err
	}
	if err := c.Insert("run_schema", schemaTypes, changes); err != nil {
		return 0, err
	}
	return id, thinRuns(c, id, run.StartedAt)
}

func basis(b forecast.Basis) []any {
	return []any{b.Model, b.From, b.To, b.Backtest.Origins, b.Backtest.MASE, b.Backtest.Skill, b.Backtest.Coverage}
}

func basisOf(row []any) (b forecast.Basis) {
	b.Model, _ = row[0].(string) // NULL in runs of older versions
	b.From, b.To = duckdb.Time(row[1]), duckdb.Time(row[2])
	if n, ok := row[3].(int64); ok {
		b.Backtest = forecast.Backtest{Origins: int(n), MASE: row[4].(float64), Skill: row[5].(float64),
			Coverage: row[6].(float64)}
	}
	return b
}

// The column types of the run tables.
var (
	basisTypes = []string{"VARCHAR", "TIMESTAMPTZ", "TIMESTAMPTZ", "INTEGER", "DOUBLE", "DOUBLE", "DOUBLE"}
	limitTypes = append([]string{"BIGINT", "VARCHAR", "VARCHAR", "DOUBLE", "DOUBLE", "VARCHAR", "TIMESTAMPTZ",
		"TIMESTAMPTZ", "TIMESTAMPTZ", "VARCHAR"}, basisTypes...)
	schemaTypes = append([]string{"BIGINT", "VARCHAR", "VARCHAR", "DOUBLE", "BIGINT", "TIMESTAMPTZ", "TIMESTAMPTZ",
		"TIMESTAMPTZ", "VARCHAR"}, basisTypes...)
	resultTypes = []string{"BIGINT", "INTEGER", "VARCHAR", "VARCHAR", "VARCHAR", "VARCHAR", "VARCHAR", "VARCHAR",
		"VARCHAR", "BIGINT", "TIMESTAMPTZ", "VARCHAR", "DOUBLE",
		"TIMESTAMPTZ", "TIMESTAMPTZ", "INTEGER", "DOUBLE", "DOUBLE", "DOUBLE"}
)

func writeResults(c *duckdb.Conn, id int64, results []forecast.Result) error {
	rows := make([][]any, len(results))
	for n := range results {
		r := &results[n]
		s := &r.Series
		rows[n] = []any{id, n, s.ID, s.Kind, s.Object, s.Measure, s.Unit, s.Source, s.Text, s.Step.Microseconds(),
			s.Start, r.Model, r.Level,
			r.From, r.To, r.Backtest.Origins, r.Backtest.MASE, r.Backtest.Skill, r.Backtest.Coverage}
	}
	if err := c.Insert("run_series", resultTypes, rows); err != nil {
		return err
	}
	return writePoints(c, id, results)
}

func writePoints(c *duckdb.Conn, id int64, results []forecast.Result) error {
	w, err := c.Appender("run_points", []string{"BIGINT", "INTEGER", "TIMESTAMPTZ", "DOUBLE", "DOUBLE", "DOUBLE"})
	if err != nil {
		return err
	}
	defer w.Close()
	for n := range results {
		for _, p := range results[n].Points {
			duckdb.Set(w, 0, id)
			duckdb.Set(w, 1, int32(n))
			duckdb.Set(w, 2, p.At.UnixMicro())
			duckdb.Set(w, 3, p.Mean)
			duckdb.Set(w, 4, p.Lo)
			duckdb.Set(w, 5, p.Hi)
			if err := w.Next(); err != nil {
				return err
			}
		}
	}
	return w.Flush()
}

// LatestRun returns the last forecast run, or nil if there is none.
func (s *Store) LatestRun(context.Context) (*forecast.Run, error) {
	rows, err := s.read("SELECT run_id, started_at, horizon_us, model_version, coalesce(parameters, '{}') FROM runs " +
		"WHERE run_id = (SELECT max(run_id) FROM runs)")
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	r := rows[0]
	run := &forecast.Run{ID: r[0].(int64), StartedAt: duckdb.Time(r[1]),
		Horizon: time.Duration(r[2].(int64)) * time.Microsecond, Version: r[3].(int64)}
	if err := json.Unmarshal([]byte(r[4].(string)), &run.Parameters); err != nil {
		return nil, fmt.Errorf("read the parameters of run %d: %w", run.ID, err)
	}
	if run.Results, err = s.results(run.ID); err != nil {
		return nil, err
	}
	rows, err = s.read("SELECT kind, object, current_value, max_value, unit, p10, p50, p90, note, "+
		basisColumns+" FROM run_limits WHERE run_id = $1 ORDER BY rowid", run.ID)
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		run.Limits = append(run.Limits, forecast.Limit{Kind: r[0].(string), Object: r[1].(string),
			Current: r[2].(float64), Max: r[3].(float64),
			Unit: r[4].(string), P10: duckdb.Time(r[5]), P50: duckdb.Time(r[6]), P90: duckdb.Time(r[7]),
			Note: r[8].(string), Basis: basisOf(r[9:])})
	}
	rows, err = s.read("SELECT relation, what, probability, within_us, p10, p50, p90, because, "+
		basisColumns+" FROM run_schema WHERE run_id = $1 ORDER BY rowid", run.ID)
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		run.Schema = append(run.Schema, forecast.SchemaChange{Relation: r[0].(string), What: r[1].(string),
			Probability: r[2].(float64),
			Within:      time.Duration(r[3].(int64)) * time.Microsecond, P10: duckdb.Time(r[4]), P50: duckdb.Time(r[5]),
			P90: duckdb.Time(r[6]), Because: r[7].(string), Basis: basisOf(r[8:])})
	}
	return run, nil
}

const basisColumns = "model, trained_from, trained_to, origins, mase, skill, coverage"

func (s *Store) results(id int64) ([]forecast.Result, error) {
	rows, err := s.read("SELECT id, kind, object, measure, unit, source, text, step_us, start_at, model, level, "+
		"trained_from, trained_to, origins, mase, skill, coverage FROM run_series WHERE run_id = $1 ORDER BY n", id)
	if err != nil {
		return nil, err
	}
	out := make([]forecast.Result, len(rows))
	for i, r := range rows {
		s := scanSeries(r)
		s.Step, s.Start = time.Duration(r[7].(int64))*time.Microsecond, duckdb.Time(r[8])
		out[i] = forecast.Result{Series: s, Model: r[9].(string), Level: r[10].(float64), From: duckdb.Time(r[11]),
			To: duckdb.Time(r[12]),
			Backtest: forecast.Backtest{Origins: int(r[13].(int64)), MASE: r[14].(float64), Skill: r[15].(float64),
				Coverage: r[16].(float64)}}
	}
	if rows, err = s.read("SELECT n, ts, mean, lo, hi FROM run_points WHERE run_id = $1 ORDER BY n, ts", id); err != nil {
		return nil, err
	}
	for _, r := range rows {
		res := &out[r[0].(int64)]
		res.Points = append(res.Points, forecast.Point{At: duckdb.Time(r[1]), Mean: r[2].(float64),
			Lo: r[3].(float64), Hi: r[4].(float64)})
	}
	return out, nil
}

// SaveExpectations stores a run's expected changes per minute, against which the change log is scored.
func (s *Store) SaveExpectations(_ context.Context, es []forecast.Expectation) error {
	return s.journal.transact(func(c *duckdb.Conn) error {
		if err := writeExpectations(c, es); err != nil {
			return err
		}
		return s.journal.note(c, kindExpectations, es)
	})
}

func writeExpectations(c *duckdb.Conn, es []forecast.Expectation) error {
	rows := make([][]any, len(es))
	for i := range es {
		e := &es[i]
		rows[i] = []any{e.OID, e.Bucket.Truncate(time.Minute), e.RunID, e.Expected, e.Lo, e.Hi}
	}
	return c.Insert("expectations", []string{"UINTEGER", "TIMESTAMPTZ", "BIGINT", "DOUBLE", "DOUBLE", "DOUBLE"}, rows)
}
