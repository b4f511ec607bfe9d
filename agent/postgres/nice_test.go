package postgres_test

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
)

func TestNiceLowersOnlyTheServersPriority(t *testing.T) {
	t.Parallel()
	own := weight(t, os.Getpid())
	s := pgtest.StartWith(t, postgres.Options{Nice: 10})
	pid := int(s.Conn(t, "postgres").PgConn().PID())
	pacetest.Eventually(t, "the backend has nice value 10", func() bool {
		got := weight(t, pid)
		return strings.HasPrefix(got, "10") && (strings.HasSuffix(got, "nice 10") || !strings.Contains(got, "nice"))
	})
	if now := weight(t, os.Getpid()); now != own {
		t.Errorf("priority of the test process = %q, want the unchanged %q", now, own)
	}
}

// weight is a process's nice value and, where Linux has that, its session's.
func weight(t *testing.T, pid int) string {
	t.Helper()
	raw, err := syscall.Getpriority(syscall.PRIO_PROCESS, pid)
	if err != nil {
		t.Fatal(err)
	}
	session, _ := os.ReadFile(fmt.Sprintf("/proc/%d/autogroup", pid))
	return fmt.Sprintf("%d %s", 20-raw, strings.TrimSpace(string(session)))
}
