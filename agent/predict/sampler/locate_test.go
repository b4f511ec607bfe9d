package sampler

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// Neither the data disk counts, nor another directory at the same path.
func TestWALFreeMeasuresOnlyTheWALDisk(t *testing.T) {
	t.Parallel()
	s, _, _, _ := start(t, "host=/nonexistent")
	s.endSearch()
	look := func(want bool, where string) {
		t.Helper()
		s.data = ""
		if holdsData(where) {
			s.data = where
		}
		if free, known := s.WALFree(t.Context()); known != want || known != (free > 0) {
			t.Errorf("WALFree = %d, %t, want known = %t", free, known, want)
		}
	}

	data, elsewhere := t.TempDir(), t.TempDir()
	log := filepath.Join(data, "pg_wal")
	look(false, filepath.Join(data, "missing"))
	if err := os.Mkdir(log, 0o700); err != nil {
		t.Fatal(err)
	}
	look(false, data) // without PG_VERSION
	if err := os.WriteFile(filepath.Join(data, "PG_VERSION"), []byte("17\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	look(true, data)
	if err := os.Remove(log); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(filepath.Join(elsewhere, "log"), log); err != nil {
		t.Fatal(err)
	}
	look(false, data) // a disk that the agent does not see
}

func TestWALFreeWaitsALimitedTimeToLocateThePrimary(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, _, _, _ := start(t, "host=/nonexistent")
		ctx, end := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- s.Run(ctx) }()
		began := time.Now()
		for range 2 {
			if _, known := s.WALFree(ctx); known || time.Since(began) != locateTimeout {
				t.Errorf("WALFree: known = %t after %s, want false after %s", known, time.Since(began), locateTimeout)
			}
		}
		end()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
