package inside

import (
	"fmt"
	"maps"
)

// BulkLoadSettings returns settings with additions for bulk loading. An instance needs no durability before it is ready.
// Parallel query is disabled because workers return rows in arbitrary order and the same seed must produce the same
// rows; index builds remain parallel. The memory limits allow for two sessions and for shared buffers, which take a
// quarter.
func BulkLoadSettings(settings map[string]string, memory int64) map[string]string {
	most := func(mb, part int64) string { return fmt.Sprintf("%dMB", min(mb, max(part>>20, 4))) }
	out := maps.Clone(settings)
	if out == nil {
		out = map[string]string{}
	}
	maps.Copy(out, map[string]string{
		"fsync": "off", "synchronous_commit": "off", "full_page_writes": "off", "wal_level": "minimal",
		"max_wal_senders": "0", "autovacuum": "off", "max_wal_size": "4GB", "checkpoint_timeout": "1h", "jit": "off",
		"max_parallel_workers_per_gather": "0", "work_mem": most(256, memory/8), "maintenance_work_mem": most(512, memory/4),
		"hash_mem_multiplier": "2",
	})
	return out
}
