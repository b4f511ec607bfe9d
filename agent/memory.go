package agent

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
	// idleMemory is what a database may use that is neither followed nor read.
	idleMemory = 32 << 20
	// readLately is how long a database that is not followed keeps its share after a client has read it.
	readLately = 5 * time.Minute
)

// fitMemory fits the agent into a container or service whose memory is limited. The usual shadow.memory becomes a third of
// it at most, and Go's heap half of what that leaves: the rest is for the private servers. GOMEMLIMIT takes precedence.
func fitMemory(s *config.Settings, log *slog.Logger) error {
	all, limited, err := machine.Memory("/")
	if err != nil || !limited {
		return nil // a host without these files has no such limits
	}
	usual, err := config.Default()
	if err != nil {
		return err
	}
	size, err := config.ParseSize(s.Shadow.Memory)
	if err != nil {
		return nil // DuckDB has more ways to write it, and refuses what it does not understand
	}
	if s.Shadow.Memory == usual.Shadow.Memory && size > all.Total/3 {
		size = all.Total / 3
		s.Shadow.Memory = fmt.Sprintf("%dMB", size>>20)
	}
	heap := max(all.Total-size, 0) / 2
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(max(heap, leastHeap))
	}
	log.Info("memory is limited", "bytes", all.Total, "shadow_memory", s.Shadow.Memory, "heap_bytes", heap)
	if size > all.Total*2/3 {
		log.Warn("shadow.memory leaves too little for the rest of the agent", "shadow_memory", s.Shadow.Memory)
	}
	return nil
}

func (a *Agent) fitMemory() error { return fitMemory(a.settings, a.log) }

// leastHeap keeps the garbage collector from taking all processor time where the limit cannot be met anyway.
const leastHeap = 128 << 20

// idle says that a database needs no share of the memory.
func (d *database) idle() bool {
	return d.left.Load() && time.Since(time.Unix(0, d.read.Load())) > readLately
}

// divideMemory gives some databases their part of shadow.memory, which is the same for all that are followed or read.
func (ds *databases) divideMemory(some []*database) {
	all := ds.list()
	if len(all) < 2 {
		return
	}
	total, _ := config.ParseSize(ds.settings.Shadow.Memory) // Check has refused what is no size
	used := slices.DeleteFunc(all, (*database).idle)
	share := total / max(1, int64(len(used)))
	for _, d := range some {
		size := share
		if d.idle() {
			size = min(share, idleMemory)
		}
		if err := d.setMemory(size); err != nil { // it is in use now, and set later
			ds.log.Debug("the memory of a database cannot be changed now", "database", d.name, "error", err)
		}
	}
}

func (d *database) setMemory(size int64) error {
	if d.share.Load() == size {
		return nil
	}
	err := d.shadow.SetMemory(fmt.Sprintf("%dKiB", size>>10))
	if err == nil {
		d.share.Store(size)
	}
	return err
}

// wake gives a database that is not followed its share when a client reads it.
func (ds *databases) wake(d *database) {
	if !d.left.Load() {
		return
	}
	was := d.idle()
	d.read.Store(time.Now().UnixNano())
	if was {
		ds.divideMemory([]*database{d})
	}
}
