package database

import (
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"slices"
	"time"

	"foreshadow/agent/config"
	"foreshadow/agent/postgres/machine"
)

const (
	// idleMemory is the memory limit of a database that is neither followed nor read.
	idleMemory = 32 << 20
	// idleTimeout is how long an inactive database keeps its full share after a client read.
	idleTimeout = 5 * time.Minute
)

// FitMemory adapts to the memory limit of a container or service. The default shadow.memory is capped at a third of the
// limit, and the Go heap at half of the remainder, which leaves room for the private servers. GOMEMLIMIT takes
// precedence.
func FitMemory(s *config.Settings, log *slog.Logger) error {
	all, limited, err := machine.Memory("/")
	if err != nil || !limited {
		return nil // no cgroup files means no limit
	}
	usual, err := config.Default()
	if err != nil {
		return err
	}
	size, err := config.ParseSize(s.Shadow.Memory)
	if err != nil {
		return nil // DuckDB accepts more formats and validates the value itself
	}
	if s.Shadow.Memory == usual.Shadow.Memory && size > all.Total/3 {
		size = all.Total / 3
		s.Shadow.Memory = fmt.Sprintf("%dMB", size>>20)
	}
	heap := max(all.Total-size, 0) / 2
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(max(heap, minHeap))
	}
	log.Info("memory is limited", "bytes", all.Total, "shadow_memory", s.Shadow.Memory, "heap_bytes", heap)
	if size > all.Total*2/3 {
		log.Warn("shadow.memory leaves too little for the rest of the agent", "shadow_memory", s.Shadow.Memory)
	}
	return nil
}

// minHeap keeps the garbage collector from using all CPU time on an unattainable limit.
const minHeap = 128 << 20

func (d *Database) idle() bool {
	return d.inactive.Load() && time.Since(time.Unix(0, d.lastRead.Load())) > idleTimeout
}

// divideMemory sets the memory limit of the given databases. All databases that are not idle get an equal share of
// shadow.memory.
func (ds *Set) divideMemory(some []*Database) {
	all := ds.List()
	if len(all) < 2 {
		return
	}
	total, _ := config.ParseSize(ds.o.Settings.Shadow.Memory) // validated by Check
	used := slices.DeleteFunc(all, (*Database).idle)
	share := total / max(1, int64(len(used)))
	for _, d := range some {
		size := share
		if d.idle() {
			size = min(share, idleMemory)
		}
		if err := d.setMemory(size); err != nil { // the memory is in use; retried later
			ds.o.Log.Debug("could not change the memory limit of a database", "database", d.Name, "error", err)
		}
	}
}

func (d *Database) setMemory(size int64) error {
	if d.share.Load() == size {
		return nil
	}
	err := d.Shadow.SetMemory(fmt.Sprintf("%dKiB", size>>10))
	if err == nil {
		d.share.Store(size)
	}
	return err
}

// Wake restores an idle database's memory share when a client reads it.
func (ds *Set) Wake(d *Database) {
	if !d.inactive.Load() {
		return
	}
	was := d.idle()
	d.lastRead.Store(time.Now().UnixNano())
	if was {
		ds.divideMemory([]*Database{d})
	}
}
