package inputs

import (
	"context"
	"maps"
	"sync"
	"time"

	"foreshadow/agent/database"
)

// A changed table with more rows than quickCount is counted at most once per countInterval.
const (
	quickCount    = 10_000
	countInterval = time.Minute
)

// rowCounter counts the captured rows, and remembers the counts of tables that have not changed.
type rowCounter struct {
	mu   sync.Mutex
	last map[string]map[uint32]rowCount // by database and table
}

type rowCount struct {
	rows     int64
	revision uint64
	at       time.Time
}

// count implements plan.Source.RowCounts.
func (c *rowCounter) count(ctx context.Context, d *database.Database) (map[string]int64, error) {
	relations, err := d.Shadow.Relations(ctx)
	if err != nil {
		return nil, err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	current := map[uint32]rowCount{}
	rows := map[string]int64{}
	for _, r := range relations {
		count, known := c.last[d.Name][r.OID]
		revision := d.Shadow.Revision(r.OID)
		isDue := count.rows <= quickCount || time.Since(count.at) > countInterval
		if !known || (isDue && revision != count.revision) {
			count = rowCount{revision: revision, at: time.Now()}
			if count.rows, err = d.Shadow.Count(ctx, r.OID, 0); err != nil {
				continue // the table is being copied, or was dropped
			}
		}
		current[r.OID] = count
		rows[r.Schema+"."+r.Name] = count.rows
	}
	c.last[d.Name] = current

	// Only leaves have rows, so all ancestors are summed before the partitions are removed.
	partitions := d.Sampler.Partitions()
	totals := maps.Clone(rows)
	for _, p := range partitions {
		totals[p.Parent] += rows[p.Child]
	}
	for _, p := range partitions {
		delete(totals, p.Child)
	}
	return totals, ctx.Err()
}
