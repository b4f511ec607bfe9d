package measurements

import (
	"context"
	_ "embed"
	"fmt"
	"time"

	"foreshadow/agent/shadow/duckdb"
)

// keptRuns is how many runs keep their points. Of older ones the first of a day does for keptDays and the first of a
// week for keptWeeks, so that they can be held against what happened. The others keep what chose their models for
// keptDays.
const (
	keptRuns  = 30
	keptDays  = 35
	keptWeeks = 104
)

//go:embed thin_runs.sql
var thinRunsSQL string

// thinRuns removes what is not needed of the runs before the last one.
func thinRuns(c *duckdb.Conn, last int64, now time.Time) error {
	return c.Exec(fmt.Sprintf(thinRunsSQL, last-keptRuns, now.Unix(), keptDays, keptWeeks))
}

// How many days of samples are thinned at once, and how many are looked at: there are more only after the first start, and
// in a file that never was thinned.
const (
	thinnedDays = 7
	lookedAt    = 60
)

// hoursSQL has the value of each hour with several samples, and what it replaces.
const hoursSQL = "CREATE OR REPLACE TEMP TABLE hours AS SELECT p.id, min(p.ts) AS first, max(p.ts) AS last, " + value +
	` AS value FROM points p JOIN series s ON s.id = p.id AND s.step_us >= 3600000000 WHERE p.ts >= $1 AND p.ts < $2
	GROUP BY p.id, epoch_us(p.ts) // 3600000000 HAVING count(*) > 1`

// Thin leaves one sample an hour of those before yesterday, some days of them at each call. No step of a series is
// shorter, unless its samples came from elsewhere.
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
		for thinned, looked := 0, 0; next.Before(end) && thinned < thinnedDays && looked < lookedAt; looked++ {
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
	if err := c.Exec(hoursSQL, from, to); err != nil {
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

// ForgetExpectations removes those of the minutes that had ended by a time.
func (j *Journal) ForgetExpectations(before time.Time) error {
	return j.transact(func(c *duckdb.Conn) error {
		return c.Exec("DELETE FROM expectations WHERE bucket <= $1", before.Add(-time.Minute))
	})
}
