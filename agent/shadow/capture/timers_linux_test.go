package capture

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"foreshadow/agent/postgres/pgtest"
)

// TestTimersMayBeLate holds that the process's threads have inherited the setting, but not a server that it starts.
func TestTimersMayBeLate(t *testing.T) {
	if slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil || slack != 1_000_000 {
		t.Errorf("a thread's timers may be %d ns late, %v", slack, err)
	}
	slack, err := os.ReadFile(fmt.Sprintf("/proc/%d/timerslack_ns", pgtest.Start(t).PID()))
	if err != nil || strings.TrimSpace(string(slack)) != "50000" {
		t.Errorf("a server's timers may be %s ns late, %v", slack, err)
	}
}
