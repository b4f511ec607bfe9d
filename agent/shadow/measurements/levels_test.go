package measurements

import (
	"fmt"
	"testing"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// An unchanged size is stored once an hour. Loads are averaged, so all of their samples are stored.
func TestUnchangedLevels(t *testing.T) {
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
		t.Errorf("minutes of the stored samples: %s, %v", got, err)
	}
}
