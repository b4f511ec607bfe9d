package orchestrator

import (
	"sync"
	"time"

	"foreshadow/agent/orchestrator/difference"
)

// growthInterval is how often the tables are counted unless a test asks, and how often one table may cause an update.
const growthInterval = time.Hour

// growth collects the tables and columns that have outgrown an instance. A queue can do so again after each update, so
// it is ignored for a while. growth is safe for concurrent use.
type growth struct {
	mu        sync.Mutex
	pending   difference.Record
	handledAt map[string]time.Time // by growthKey
}

// growthKey ignores row counts, but distinguishes the end of a backfill from its beginning.
func growthKey(d difference.Difference) string {
	if d.Column != "" {
		return d.String()
	}
	return d.Table
}

// add returns the differences that await an update. While there are some, further ones are left to a later comparison.
func (g *growth) add(outgrown difference.Record, now time.Time) difference.Record {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pending == nil {
		g.pending = outgrown.Filter(func(d difference.Difference) bool {
			return now.Sub(g.handledAt[growthKey(d)]) >= growthInterval
		})
	}
	return g.pending
}

// finish records the end of an update, and reports whether any growth awaited it.
func (g *growth) finish(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	handled := g.pending
	g.pending = nil
	for _, d := range handled {
		g.handledAt[growthKey(d)] = now
	}
	return handled != nil
}

func (g *growth) reset() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pending = nil
}
