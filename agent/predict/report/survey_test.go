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
