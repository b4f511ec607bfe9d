package agent

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"foreshadow/agent/postgres/pgtest"
)

// TestStatistics holds that the planner's statistics are known while the primary is away, and that no file has the values
// of rows that they contain.
func TestStatistics(t *testing.T) {
	t.Parallel()
	pg, dir := pgtest.Start(t), pgtest.Dir(t)
	pg.CreateDatabase(t, "shop")
	pg.Exec(t, "shop", "CREATE TABLE people AS SELECT 'quillfeather' || i % 3 AS name FROM generate_series(1, 99) i; ANALYZE people")
	if err := os.WriteFile(filepath.Join(dir, "statistics.json"), []byte("quillfeather"), 0o600); err != nil {
		t.Fatal(err)
	}
	f := follow(t, pg, dir)
	read, err := f.statistics(t.Context(), "shop")
	if err != nil || len(read.Tables) != 1 || len(read.Tables[0].Columns[0].Common) != 3 {
		t.Fatalf("%+v: %v", read, err)
	}
	if found, err := exec.CommandContext(t.Context(), "grep", "-rl", "quillfeather", dir).Output(); len(found) > 0 {
		t.Errorf("values are in %s%v", found, err)
	}
	if err := pg.Kill(); err != nil {
		t.Fatal(err)
	}
	if last, err := f.statistics(t.Context(), "shop"); err != nil || !cmp.Equal(last, read) {
		t.Errorf("while the primary is away: %s%v", cmp.Diff(read, last), err)
	}
}
