package servers

import (
	"testing"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/registry"
)

func TestLargeInstanceGetsBaselineOnlyWithReflinks(t *testing.T) {
	t.Parallel()
	r := registry.Record{SizeBytes: 1 << 30, MaxSize: 10 << 30}
	for _, reflinks := range []bool{false, true} {
		if got := getsBaseline(&r, host.Disk{Free: 1 << 40, Total: 1 << 40, Reflinks: reflinks}); got != reflinks {
			t.Errorf("getsBaseline = %v, want %v", got, reflinks)
		}
	}
}
