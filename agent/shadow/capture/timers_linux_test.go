package capture

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"foreshadow/agent/postgres/pgtest"
)

func TestTimerSlackAppliesToThreadsButNotServers(t *testing.T) {
	if slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil || slack != 1_000_000 {
		t.Errorf("a thread's timers may be %d ns late, %v; want 1000000", slack, err)
	}

	// Reading the slack of another process needs a capability, so the server reads its own.
	slack := pgtest.Start(t).Query(t, "postgres", "SELECT pg_read_file('/proc/self/timerslack_ns')")[0][0]
	if strings.TrimSpace(slack) != "50000" {
		t.Errorf("a server's timers may be %s ns late, want 50000", slack)
	}
}
