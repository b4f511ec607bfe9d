package orchestrator

import (
	"sync"
	"time"

	"foreshadow/agent/orchestrator/difference"
)

// growthInterval is how often the tables are counted unless a test asks, and how often one table may cause a rebuild.
const growthInterval = time.Hour

// growth collects the tables that have outgrown an instance. A queue can do so again after each rebuild, so it is
// ignored for a while. growth is safe for concurrent use.
type growth struct {
	mu      sync.Mutex
	pending difference.Record
	addedAt map[string]time.Time
}

// add returns all tables that now await a rebuild.
func (g *growth) add(outgrown difference.Record, now time.Time) difference.Record {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, d := range outgrown {
		if now.Sub(g.addedAt[d.Table]) >= growthInterval {
			g.addedAt[d.Table] = now
			g.pending = append(g.pending, d)
		}
	}
	return g.pending
}

func (g *growth) clear() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pending = nil
}
