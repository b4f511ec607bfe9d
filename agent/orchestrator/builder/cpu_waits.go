package builder

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/host"
)

// cpuWaitInterval is the time between two readings of the CPU times.
const cpuWaitInterval = 2 * time.Second

// meteredServer remembers the backends of a build, so that their waits for a CPU can be measured.
type meteredServer struct {
	*host.Server

	mu       sync.Mutex
	backends []uint32
}

func (s *meteredServer) Connect(ctx context.Context, database string) (*pgx.Conn, error) {
	return s.remember(s.Server.Connect(ctx, database))
}

func (s *meteredServer) ConnectToFill(ctx context.Context, database string) (*pgx.Conn, error) {
	return s.remember(s.Server.ConnectToFill(ctx, database))
}

func (s *meteredServer) remember(conn *pgx.Conn, err error) (*pgx.Conn, error) {
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backends = append(s.backends, conn.PgConn().PID())
	return conn, nil
}

// reportCPUWaits tells progress how much longer the work takes because of other processes, until ctx is canceled.
func (s *meteredServer) reportCPUWaits(ctx context.Context, progress Progress) {
	ticker := time.NewTicker(cpuWaitInterval)
	defer ticker.Stop()
	progress.SetSlowdown(1) // the earlier phases were not measured
	defer progress.SetSlowdown(1)

	last := map[uint32]host.CPUTimes{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}

		if used := s.readCPUTimes(ctx, last); used.Running > 0 {
			progress.SetSlowdown(float64(used.Running+used.Waiting) / float64(used.Running))
		}
	}
}

// readCPUTimes returns the times of all backends since the readings in last, which it replaces.
func (s *meteredServer) readCPUTimes(ctx context.Context, last map[uint32]host.CPUTimes) (used host.CPUTimes) {
	s.mu.Lock()
	backends := slices.Clone(s.backends)
	s.mu.Unlock()

	for _, backend := range backends {
		times, err := s.CPUTimes(ctx, backend)
		if err != nil { // the build's own statements will report a lost server
			continue
		}
		increase := times.Since(last[backend])
		used.Running += increase.Running
		used.Waiting += increase.Waiting
		last[backend] = times
	}
	return used
}
