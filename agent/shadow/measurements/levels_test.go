package measurements

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// An unchanged size is stored once an hour. Loads are averaged, so all of their samples are stored.
func TestUnchangedLevelsAreStoredHourly(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	for i, value := range []float64{1, 1, 2, 1, 1, 1} {
		at := monday.Add(time.Duration(i) * 15 * time.Minute)
		if err := s.AppendSamples(t.Context(), []forecast.Sample{
			{Series: series.VolumeHeapBytes.Series("public.t"), At: at, Value: value},
			{Series: series.LoadCalls.Series("7"), At: at, Value: value}}); err != nil {
			t.Fatal(err)
		}
	}
	rows, err := s.read("SELECT string_agg(minute(ts), ' ' ORDER BY ts) FROM points GROUP BY id ORDER BY id")
	if got := fmt.Sprint(rows); err != nil || got != "[[0 15 30 45 0 15] [0 30 45 0]]" {
		t.Errorf("minutes of the stored samples: %s, %v; want [[0 15 30 45 0 15] [0 30 45 0]]", got, err)
	}
}

func TestSeriesIsDescribedAgainAfterRollback(t *testing.T) {
	t.Parallel()
	s, j := start(t)
	samples := []forecast.Sample{{Series: series.LoadCalls.Series("7"), At: monday, Value: 1}}
	failed := errors.New("disk full")
	writeAndFail := func(c *duckdb.Conn) error {
		if err := j.writeSamples(c, samples); err != nil {
			return err
		}
		return failed
	}
	if err := j.transact(writeAndFail); !errors.Is(err, failed) {
		t.Fatal(err)
	}
	if err := errors.Join(s.AppendSamples(t.Context(), samples), s.AppendSamples(t.Context(), samples)); err != nil {
		t.Fatal(err)
	}
	if rows, err := s.read("SELECT id FROM series"); err != nil || len(rows) != 1 {
		t.Errorf("series: %v, %v; want 1", rows, err)
	}
}
