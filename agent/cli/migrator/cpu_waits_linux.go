package migrator

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"foreshadow/cluster/pace"
)

const cpuWaitInterval = 100 * time.Millisecond

// watchCPUWaits reports how long the processes of a session have waited for a CPU in each interval, until ctx ends. Threads
// wait at the same time, so only the longest wait counts. Without Linux's /proc, it reports nothing.
func watchCPUWaits(ctx context.Context, session int, report func(time.Duration)) {
	var before map[string]time.Duration
	for range pace.Ticks(ctx, cpuWaitInterval) {
		now := readCPUWaits(session)
		var longest time.Duration
		for thread, waited := range now {
			longest = max(longest, waited-before[thread])
		}
		before = now

		if longest >= time.Millisecond {
			report(longest)
		}
	}
}

// readCPUWaits returns the total wait of each thread in a session. It ignores errors, because threads can end at any time.
func readCPUWaits(session int) map[string]time.Duration {
	waits := map[string]time.Duration{}
	processes, _ := os.ReadDir("/proc")
	for _, process := range processes {
		pid, _ := strconv.Atoi(process.Name())
		if id, _ := unix.Getsid(pid); id != session {
			continue
		}

		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
		for _, thread := range threads {
			var running, waiting time.Duration
			text, _ := os.ReadFile(thread)
			_, _ = fmt.Sscan(string(text), &running, &waiting)
			waits[thread] = waiting
		}
	}
	return waits
}
