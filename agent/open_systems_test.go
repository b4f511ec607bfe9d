package agent

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"foreshadow/agent/config"
	"foreshadow/agent/postgres/pgtest"
)

func TestPromotedSuccessorStartsEvenIfAgentCannot(t *testing.T) {
	t.Parallel()
	dir, primary := pgtest.Dir(t), pgtest.StartDetached(t, 5432)
	s, err := config.Default()
	if err != nil {
		t.Fatal(err)
	}
	s.Server.DataDir, s.Source.DSN = dir, "no connection string"
	if err := os.WriteFile(filepath.Join(dir, "lock"), nil, 0o600); err != nil {
		t.Fatal(err)
	}

	folder := filepath.Join(dir, "successors", "next")
	if err := os.Mkdir(filepath.Dir(folder), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(filepath.Dir(primary.Dir()), folder); err != nil {
		t.Fatal(err)
	}

	for _, state := range []string{"primary", "building"} { // also one that was promoted when it should be built again
		if err := primary.Stop(t.Context()); err != nil { // with its host, whose present life the record does not name
			t.Fatal(err)
		}
		record := `{"state": "` + state + `", "config": {"name": "next"}, "built": true, "whole": true}`
		if err := os.WriteFile(filepath.Join(folder, "successor.json"), []byte(record), 0o600); err != nil {
			t.Fatal(err)
		}
		RevivePrimary(t.Context(), s, slog.New(slog.NewTextHandler(t.Output(), nil)))
		if !primary.Running() {
			t.Errorf("the primary is down, whose record says %s", state)
		}
	}
}
