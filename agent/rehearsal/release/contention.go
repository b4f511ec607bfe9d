package release

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// readContention reads the log that sql/lock_requests_start.sql has set up, and how the primary's transactions use the
// tables in it.
func readContention(ctx context.Context, owner *pgx.Conn, source rehearsal.Source, holds []judge.LockHold,
	now time.Time) (c judge.Contention, err error) {
	var polled []uint32
	for _, h := range holds {
		if h.Mode.BlocksWrites() {
			polled = append(polled, h.OID)
		}
	}
	c.Requests, err = catalog.Rows[judge.LockRequest](ctx, owner, sqlFile("lock_requests"), polled)
	if err != nil || len(c.Requests) == 0 || source.Readings == nil {
		return c, err
	}

	if source.SchemaChanges != nil {
		if _, c.Changes, err = source.SchemaChanges(ctx); err != nil {
			return c, err
		}
	}

	ids := []string{series.LockSchema.Name}
	severalTables := false
	for i, r := range c.Requests {
		c.Requests[i].Text = reportedText(r.Text)
		ids = append(ids, series.LockReaders.Of(r.Table), series.LockWriters.Of(r.Table))
		severalTables = severalTables || r.OID != c.Requests[0].OID
	}
	c.Ages, err = source.Readings(ctx, ids, now.Add(-24*time.Hour))
	if err != nil || !severalTables || source.Written == nil {
		return c, err
	}

	// The short periods cover a new agent, and traffic that has just risen.
	c.Written = map[time.Duration][]forecast.Transactions{}
	for _, period := range []time.Duration{time.Minute, time.Hour, 24 * time.Hour} {
		if c.Written[period], err = source.Written(ctx, now.Add(-period)); err != nil {
			break
		}
	}
	return c, err
}
