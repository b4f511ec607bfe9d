package builder

import (
	"slices"
	"testing"
	"time"

	"foreshadow/forecast"
)

func TestPartitionsAreAddedOnlyWithEvidence(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	now := time.Date(2026, 11, 22, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		outlook       forecast.PartitionOutlook
		unchangedDays int
		want          bool
	}{
		"pg_partman":                   {forecast.PartitionOutlook{End: now.Add(day), Partman: true}, 0, true},
		"a job that ran regularly":     {forecast.PartitionOutlook{End: now.Add(day), Scheduled: true}, 300, true},
		"a job that has fallen behind": {forecast.PartitionOutlook{End: now.Add(-day), Partman: true}, 0, false},
		"no trace of a job":            {forecast.PartitionOutlook{End: now.Add(day), Partitions: 24}, 0, false},
		"an empty default partition":   {forecast.PartitionOutlook{End: now.Add(day), Partitions: 24, HasEmptyDefault: true}, 10, true},
		"observed to stay unchanged":   {forecast.PartitionOutlook{End: now.Add(day), Partitions: 24, HasEmptyDefault: true}, 20, false},
	} {
		c.outlook.Width = 7 * day
		ends := forecast.Series{Step: day, Values: append([]float64{1}, slices.Repeat([]float64{2}, c.unchangedDays+1)...)}
		if reason := maintenanceReason(c.outlook, ends, now); (reason != "") != c.want {
			t.Errorf("%s: reason = %q, want one: %t", name, reason, c.want)
		}
	}
}
