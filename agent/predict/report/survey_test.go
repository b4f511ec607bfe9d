package report

import (
	"testing"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

func TestPurgedTableIsNotExtrapolatedAsGrowing(t *testing.T) {
	t.Parallel()
	for oldestRow, wantGrowth := range map[time.Duration]bool{day: false, 12 * day: true} {
		s := &survey{at: time.Now(), statisticsDays: 12, series: map[string]forecast.Series{}}
		jobs := &table{Name: "jobs", rows: 1000, times: []forecast.TimeColumn{{First: s.at.Add(-oldestRow)}}}
		s.set(series.VolumeRowsInserted.Series(jobs.label()), 12000)
		s.set(series.VolumeRowsDeleted.Series(jobs.label()), 11000)

		if !s.extrapolate(jobs) {
			t.Fatal("the table got no history")
		}
		if got := s.series[series.VolumeRows.Of(jobs.label())].Values[0] < jobs.rows; got != wantGrowth {
			t.Errorf("oldest row of %v: grows = %t, want %t", oldestRow, got, wantGrowth)
		}
	}
}

func TestSkippedKeysCountButAMovedSequenceDoesNot(t *testing.T) {
	t.Parallel()
	for want, quantiles := range map[float64][]float64{
		1:  {0, 100, 200, 300, 400, 2e9, 2e9 + 100},
		50: {0, 5000, 10000, 15000, 20000, 25000, 30000},
	} {
		events := &table{rows: 600, quantiles: map[string][]float64{"id": quantiles}}
		if got := events.keysPerRow("id"); got != want {
			t.Errorf("keys per row for %v = %v, want %v", quantiles, got, want)
		}
	}
}
