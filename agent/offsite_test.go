package agent

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"foreshadow/agent/config"
	"foreshadow/agent/postgres/pgtest"
)

// TestStorageAway holds that an agent with a history starts without its object storage, and one without any does not.
func TestStorageAway(t *testing.T) {
	t.Parallel()
	addr := pgtest.FreeAddress(t)
	s, err := config.Default()
	if err != nil {
		t.Fatal(err)
	}
	s.Source.DSN, s.Source.Databases, s.Server.DataDir = "host=db1 dbname=shop", []string{"all"}, t.TempDir()
	s.Storage.URL, s.Storage.Endpoint = "s3://backups", "http://"+addr
	log := slog.New(slog.DiscardHandler)
	if err := Restore(t.Context(), s, log); err == nil {
		t.Error("a new agent does not say that its history may be elsewhere")
	}
	shadow := filepath.Join(s.Server.DataDir, "shadow")
	if err := os.MkdirAll(shadow, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(shadow, "shadow.duckdb"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Restore(t.Context(), s, log); err != nil {
		t.Error(err)
	}
}
