package client

import (
	"io"
	"strings"
	"testing"

	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/postgres/pgtest"
)

func TestLostConnectionEndsTheCommand(t *testing.T) {
	t.Parallel()
	conn := pgtest.Start(t).Conn(t, "postgres")
	const start = "SELECT 'database', 'login', set_config('idle_session_timeout', '100ms', false)"

	c := testCommand{program: []string{"sh", "-c", "sleep 3600 & wait"}}
	_, err := c.runProgram(t.Context(), terminal.Streams{Err: io.Discard}, conn, start)
	if err == nil || !strings.Contains(err.Error(), "lost the connection") {
		t.Errorf("got %v, want a lost connection", err)
	}
}
