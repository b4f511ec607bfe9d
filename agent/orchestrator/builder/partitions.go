package builder

import (
	"context"
	"fmt"
	"math"
	"time"

	"foreshadow/agent/orchestrator/builder/seed"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// minRegularPartitions is the number of partitions from which their width counts as a schedule.
const minRegularPartitions = 4

// maintainedPartitions returns the tables whose time partitions a job is expected to add until the horizon.
func (b *build) maintainedPartitions(ctx context.Context, source plan.Source) (maintained []seed.Maintenance, err error) {
	c := b.Config
	if source.PartitionOutlook == nil || c.Horizon.IsZero() || c.Backtest != nil || c.Backdating() > 0 {
		return nil, nil
	}
	stored, err := source.Store.Series(ctx, forecast.SeriesFilter{Kind: series.KeyPartitionUntil.Kind})
	if err != nil {
		return nil, fmt.Errorf("read the ends of partitions: %w", err)
	}

	for _, ends := range stored {
		if ends.Measure != series.KeyPartitionUntil.Measure {
			continue
		}
		outlook, err := source.PartitionOutlook(ctx, ends.Object, c.Horizon.Sub(c.PlannedAt))
		if err != nil {
			b.Log.Warn("the instance is built without future partitions", "table", ends.Object, "error", err)
			return maintained, ctx.Err()
		}

		m := seed.Maintenance{Table: outlook.Table, Last: outlook.Last, Retention: outlook.Retention,
			Next: outlook.Next, Reason: maintenanceReason(outlook, ends, c.PlannedAt)}
		if m.Reason != "" {
			maintained = append(maintained, m)
		}
	}
	return maintained, nil
}

// maintenanceReason returns the evidence that a job adds a table's partitions, or "". ends is the history of the last
// partition's upper bound. Without a default partition, a wrong assumption would hide an outage, so the job must have
// left a trace.
func maintenanceReason(o forecast.PartitionOutlook, ends forecast.Series, now time.Time) string {
	switch {
	case !o.End.After(now):
		return ""
	case o.Partman:
		return "pg_partman manages the table"
	case o.Scheduled:
		return "the primary has added them regularly"
	case o.HasEmptyDefault && o.Partitions >= minRegularPartitions && unchangedFor(ends) <= 2*o.Width:
		return "the default partition is empty, so they have always been added in time; no job was observed"
	}
	return ""
}

// unchangedFor returns how long a series has had its last value.
func unchangedFor(s forecast.Series) time.Duration {
	since := len(s.Values) - 1
	for i := since; i >= 0; i-- {
		if s.Values[i] == s.Values[len(s.Values)-1] {
			since = i
		} else if !math.IsNaN(s.Values[i]) {
			break
		}
	}
	return time.Duration(len(s.Values)-1-since) * s.Step
}
