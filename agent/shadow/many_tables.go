package shadow

import (
	"context"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/cluster/pace"
)

// DuckDB gives each table at least one block, in the file and in its cache. From manyTables tables on, these blocks are
// too expensive: they take 512 MB at the default size, however few rows they hold.
const manyTables = 2000

// ExpectSmallTables prepares the shadow for a number of small tables. If they are many and nothing is stored yet, it
// switches the file to small blocks.
func (ld *loads) ExpectSmallTables(ctx context.Context, n int) error {
	ld.mu.Lock()
	rewrite := n >= manyTables && len(ld.tables.all) == 0 && ld.file.block > smallBlock && ld.file.hasRoom()
	ld.mu.Unlock()
	if !rewrite {
		return nil
	}
	// A file that is reopened without any segment gets an archive checkpoint, whose snapshot would block DuckDB's.
	if err := ld.file.archive.Seal(); err != nil {
		return err
	}
	ld.mu.Lock()
	ld.file.switchToSmallBlocks()
	ld.mu.Unlock()

	pace.Wake(ld.merger.kick)
	for ld.file.db.Load().Invalid() {
		if !pace.Sleep(ctx, 10*time.Millisecond) {
			return ctx.Err()
		}
	}
	return nil
}

// trimMemory frees what copies and forecast runs leave in the memory of a shadow with many tables: cached blocks and,
// once capture is quiet, unwritten rows. It does nothing while clients are reading. The caller holds the writer lock.
func (cp *compactor) trimMemory() {
	if len(cp.tables.all) < manyTables || !cp.merger.idle() || cp.file.computing.Load() > 0 {
		return
	}
	u, err := readUsage(cp.file.w)
	switch {
	case err != nil:
	case u.cached > 2*keptCache:
		cp.file.loading.Lock()
		defer cp.file.loading.Unlock()
		if cp.file.db.Load().Dedicated() > 1 { // a seal, a copy or a compaction may need more than keptCache
			return
		}
		cp.file.limiting.Lock()
		defer cp.file.limiting.Unlock()
		cp.file.evict(cp.file.w, u.total-u.cached+keptCache)
		duckdb.ReleaseMemory()
	case u.unwritten > 2*keptCache && time.Since(cp.storedAt) > 5*time.Second && time.Since(cp.trimmedAt) > time.Minute:
		cp.trimmedAt = time.Now()
		_ = cp.withReaders((*duckdb.Conn).Checkpoint) // fails if another transaction is writing
	}
}
