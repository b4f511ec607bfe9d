//go:build linux

package client

import (
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
)

// The suite sends the signal to this process, where no other test handles it.
func TestRecordWritesItsFileAfterAHangup(t *testing.T) {
	t.Parallel()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // the tests may run under nohup
	defer signal.Stop(hangups)

	server := pgtest.Start(t)
	dsn := server.DSN(postgres.Superuser, "postgres")
	c := recordCommand{DSN: dsn, Output: filepath.Join(t.TempDir(), "queries.sql"), program: []string{"sh", "-ec",
		`"$0/psql" -X "$1" -c 'TABLE pg_am'; kill -HUP $PPID; exec sleep 600`, server.BinDir(), dsn}}

	var messages strings.Builder
	err := c.Run(t.Context(), terminal.Streams{Err: &messages})
	if file, _ := os.ReadFile(c.Output); !strings.Contains(string(file), "TABLE pg_am;") {
		t.Errorf("file = %q after %v and %q, want the statement", file, err, &messages)
	}
}
