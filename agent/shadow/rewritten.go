package shadow

import "foreshadow/sql/history"

// RewrittenSince lists the tables whose rows may have changed after an LSN in ways that the change log does not show.
func (md *metadata) RewrittenSince(at history.LSN) []string {
	md.mu.Read()
	defer md.mu.Unlock()
	return md.tables.committed().RewrittenSince(at)
}
