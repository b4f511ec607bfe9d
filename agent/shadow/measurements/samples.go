package measurements

import (
	"context"
	_ "embed"
	"math"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/forecast"
	"foreshadow/sql/result"
)

// AppendSamples stores samples, and creates a series on its first sample.
func (s *Store) AppendSamples(_ context.Context, samples []forecast.Sample) error {
	if len(samples) == 0 {
		return nil
	}
	return store(s.journal, kindSamples, samples, writeSamples)
}

func writeSamples(c *duckdb.Conn, samples []forecast.Sample) error {
	if err := describe(c, samples); err != nil {
		return err
	}
	w, err := c.Appender("points", 3)
	if err != nil {
		return err
	}
	defer w.Close()
	for i := range samples {
		p := &samples[i]
		w.Varchar(0, []byte(p.Series.ID))
		duckdb.Set(w, 1, p.At.UnixMicro())
		duckdb.Set(w, 2, p.Value)
		if err := w.Next(); err != nil {
			return err
		}
	}
	return w.Flush()
}

// describe stores the descriptions of new series, and fills in missing texts of known ones.
func describe(c *duckdb.Conn, samples []forecast.Sample) error {
	rows, err := c.Rows("SELECT id, text <> '' FROM series")
	if err != nil {
		return err
	}
	told := make(map[string]bool, len(rows)) // whether a series has a text
	for _, r := range rows {
		told[r[0].(string)] = r[1].(bool)
	}
	var fresh [][]any
	for i := range samples {
		s := &samples[i].Series
		text, known := told[s.ID]
		switch {
		case !known:
			fresh = append(fresh, []any{s.ID, s.Kind, s.Object, s.Measure, s.Unit, s.Source, s.Text, s.Step.Microseconds()})
		case !text && s.Text != "":
			if err := c.Exec("UPDATE series SET text = $1 WHERE id = $2", s.Text, s.ID); err != nil {
				return err
			}
		default:
			continue
		}
		told[s.ID] = s.Text != ""
	}
	return c.Insert("series", fresh)
}

//go:embed samples.sql
var samplesSQL string

var statement = duckdb.Templates(samplesSQL, nil)

// maxPoints limits the length of a series, so that a stray timestamp cannot fill the memory with missing values.
const maxPoints = 1_000_000

// Series returns stored series resampled to their step, sorted by ID. A step without a value is NaN.
func (s *Store) Series(ctx context.Context, f forecast.SeriesFilter) ([]forecast.Series, error) {
	c, err := s.journal.connect()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if err := c.Begin(); err != nil { // both queries must see the same series
		return nil, err
	}
	rows, err := c.Rows("SELECT id, kind, object, measure, unit, source, text, step_us FROM series")
	if err != nil {
		return nil, err
	}
	about := make(map[string]forecast.Series, len(rows))
	for _, r := range rows {
		about[r[0].(string)] = forecast.Series{ID: r[0].(string), Kind: r[1].(string), Object: r[2].(string), Measure: r[3].(string),
			Unit: r[4].(string), Source: r[5].(string), Text: r[6].(string), Step: time.Duration(r[7].(int64)) * time.Microsecond}
	}
	var out []forecast.Series
	err = c.Each(ctx, statement("series"), []any{f.Kind, f.Object, f.ID}, func(cols []result.Column, i int) error {
		id, step := cols[0].Bytes[i], cols[1].Ints[i]
		if n := len(out); n == 0 || out[n-1].ID != string(id) {
			fresh := about[string(id)]
			fresh.Start = time.UnixMicro(step * fresh.Step.Microseconds()).UTC()
			out = append(out, fresh)
		}
		one := &out[len(out)-1]
		at := step - one.Start.UnixMicro()/one.Step.Microseconds()
		if at >= maxPoints {
			return nil
		}
		for int64(len(one.Values)) <= at {
			one.Values = append(one.Values, math.NaN())
		}
		if !cols[2].Null(i) {
			one.Values[at] = cols[2].Floats[i]
		}
		return nil
	})
	return out, err
}
