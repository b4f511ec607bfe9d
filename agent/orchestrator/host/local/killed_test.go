package local_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/hosttest"
)

func TestRemoveFreesSharedMemoryOfAKilledServer(t *testing.T) {
	t.Parallel()
	s := hosttest.New(t, "postgres", host.Spec{Settings: map[string]string{"shared_buffers": "1MB"}})
	_, postmaster := s.Socket()
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", postmaster))
	if err != nil {
		t.Fatal(err)
	}
	_, file, found := strings.Cut(string(maps), "/dev/shm/")
	file, _, _ = strings.Cut("/dev/shm/"+file, "\n")
	if err := s.Kill(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(file); !found || err != nil {
		t.Fatalf("could not find the server's shared memory: %q, %v", file, err)
	}
	if err := s.Remove(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(file); err == nil {
		t.Errorf("shared memory %s remains after Remove", file)
	}
}
