package measurements

import (
	"context"
	_ "embed"
	"fmt"
	"time"

	"foreshadow/agent/shadow/duckdb"
)

// The last keptRuns runs keep their points. For later comparison with actual values, so does the first run of each day
// for keptDays, and of each week for keptWeeks. Other runs keep their model selection for keptDays.
const (
	keptRuns  = 30
	keptDays  = 35
	keptWeeks = 104
)

//go:embed thin_runs.sql
var thinRunsSQL string

// One call thins at most thinnedDays days and examines at most examinedDays. A backlog exists only after startup or in a
// file that was never thinned.
const (
	thinnedDays  = 7
	examinedDays = 60
)

// Thin downsamples samples older than yesterday to one per hour, a few days per call. Series with a shorter step, which
// only imports have, are left alone.
func (s *Store) Thin(_ context.Context, now time.Time) error {
	const day = 24 * time.Hour
	err := s.journal.transact(func(c *duckdb.Conn) error {
		next, end := s.thinned, now.Truncate(day).Add(-day)
		if next.IsZero() {
			first, known, err := duckdb.One[time.Time](c, "SELECT min(ts) FROM points")
			if err != nil || !known {
				return err
			}
			next = first.Truncate(day)
		}
		for thinned, looked := 0, 0; next.Before(end) && thinned < thinnedDays && looked < examinedDays; looked++ {
			found, err := thinDay(c, next, next.Add(day))
			if err != nil {
				return err
			}
			if found {
				thinned++
			}
			next = next.Add(day)
		}
		s.thinned = next
		return nil
	})
	if err != nil {
		s.thinned = time.Time{}
		return fmt.Errorf("thin samples: %w", err)
	}
	return nil
}

func thinDay(c *duckdb.Conn, from, to time.Time) (found bool, err error) {
	if err := c.Exec(statement("hours"), from, to); err != nil {
		return false, err
	}
	n, _, err := duckdb.One[int64](c, "SELECT count(*) FROM hours")
	if err != nil || n == 0 {
		return false, err
	}
	if err := c.Exec("DELETE FROM points USING hours h WHERE points.ts >= $1 AND points.ts < $2 AND points.id = h.id "+
		"AND points.ts BETWEEN h.first AND h.last", from, to); err != nil {
		return false, err
	}
	return true, c.Exec(duckdb.InsertSQL("points", "SELECT id, last, value FROM hours", n))
}

// ForgetExpectations deletes the expectations for minutes that ended by a time.
func (j *Journal) ForgetExpectations(before time.Time) error {
	return j.transact(func(c *duckdb.Conn) error {
		return c.Exec("DELETE FROM expectations WHERE bucket <= $1", before.Add(-time.Minute))
	})
}
