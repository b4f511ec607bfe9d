package shadow

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
)

// A new shadow with many small tables uses small blocks, and does not keep them in memory.
func TestManySmallTables(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	if err := d.ExpectSmallTables(t.Context(), manyTables); err != nil {
		t.Fatal(err)
	}
	if _, at := d.Sealed(); at.IsZero() {
		t.Error("the archive waits for a checkpoint")
	}

	all := make([]*Small, manyTables)
	for i := range all {
		rel := items()
		rel.OID, rel.Name = uint32(10+i), fmt.Sprint("items", i)
		all[i] = d.Small(rel)
		if err := all[i].Row(row("1", rel.Name, "1")); err != nil {
			t.Fatal(err)
		}
	}

	var loads errgroup.Group
	loads.SetLimit(3)
	for group := range slices.Chunk(all, 64) {
		loads.Go(func() error { return d.LoadSmall(group, 10, stamp(10), nil) })
	}
	if err := loads.Wait(); err != nil {
		t.Fatal(err)
	}

	for end := time.Now().Add(2 * time.Minute); ; <-time.After(100 * time.Millisecond) {
		d.mu.Lock()
		u, err := readUsage(d.file.w)
		d.mu.Unlock()
		if err != nil || time.Now().After(end) {
			t.Fatalf("memory: %+v, %v", u, err)
		}
		if u.total < 3*keptCache {
			break
		}
	}

	if size := d.file.size(""); size < manyTables*smallBlock || size > 2*manyTables*smallBlock {
		t.Errorf("the file has %d bytes", size)
	}
	put(t, d, 20, change.Change{Op: change.Insert, Relation: &all[7].Relation, After: row("2", "new", "2")})
	shows(t, d, history.Ref{OID: 17}, "1|items7|1", "2|new|2")
}

// A shadow that has tables is not rewritten, because nothing can be read or stored meanwhile.
func TestManySmallTablesLater(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	load(t, d, items(), 10, row("1", "one", "1"))
	before := d.file.db.Load()
	if err := d.ExpectSmallTables(t.Context(), manyTables); err != nil || d.file.db.Load() != before {
		t.Errorf("the file was reopened: %v", err)
	}
}
