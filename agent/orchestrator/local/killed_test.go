package local

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

// TestDestroyKilled holds that the system does not keep the shared memory of a server that was killed, then destroyed.
func TestDestroyKilled(t *testing.T) {
	t.Parallel()
	dir := pgtest.Dir(t)
	s, err := Create(t.Context(), Options{Dir: filepath.Join(dir, "data"), SocketDir: filepath.Join(dir, "run"),
		Settings: map[string]string{"shared_buffers": "1MB"}})
	if err != nil {
		t.Fatal(err)
	}
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", s.PID()))
	if err != nil {
		t.Fatal(err)
	}
	_, file, found := strings.Cut(string(maps), "/dev/shm/")
	file, _, _ = strings.Cut("/dev/shm/"+file, "\n")
	if err := s.Kill(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(file); !found || err != nil {
		t.Fatalf("its shared memory is not known: %q, %v", file, err)
	}
	if err := s.Destroy(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(file); err == nil {
		t.Errorf("%s is left", file)
	}
}
