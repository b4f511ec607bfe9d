package raftnode

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
)

func TestRepeatedPeerMessagesAreLoggedOnce(t *testing.T) {
	t.Parallel()
	var said bytes.Buffer
	l := libraryLog(slog.New(slog.NewTextHandler(&said, nil)))
	for range 3 {
		l.Error("failed to heartbeat to", "peer", "b", "error", "refused")
		l.Error("failed to heartbeat to", "peer", "c", "error", "refused")
		l.Error("failed to commit logs", "error", "no space")
	}
	if b, c, commits := strings.Count(said.String(), "peer=b"), strings.Count(said.String(), "peer=c"),
		strings.Count(said.String(), "no space"); b != 1 || c != 1 || commits != 3 {
		t.Errorf("got %d messages about b, %d about c and %d about the disk, want 1, 1 and 3:\n%s",
			b, c, commits, said.String())
	}
}
