package duckdb

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
)

// TestInsertIsSeenAtItsCommit moves some row groups from one table to another, while a reader counts the rows of both.
func TestInsertIsSeenAtItsCommit(t *testing.T) {
	t.Parallel()
	const rows = 3 * rowGroup
	for name, query := range map[string]string{
		"scan": "FROM old",
		"join": "SELECT a.* FROM old a JOIN old b USING (n)",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, w := start(t)
			c := connect(t, d)
			for range 3 {
				if err := errors.Join(w.Exec("CREATE OR REPLACE TABLE new (n BIGINT)"),
					w.Exec("CREATE OR REPLACE TABLE old AS SELECT range AS n FROM range($1)", rows),
					w.Begin(), w.Exec(InsertSQL("new", query, rows)), w.Exec("DELETE FROM old")); err != nil {
					t.Fatal(err)
				}

				var writer sync.WaitGroup
				var done atomic.Bool
				for first, last := true, false; !last; first = false {
					last = done.Load()
					if n, _, err := One[int64](c, "SELECT count(*) FROM (FROM old UNION ALL FROM new)"); n != rows || err != nil {
						t.Errorf("rows = %d, want %d; error: %v", n, rows, err)
					}
					if first {
						writer.Go(func() {
							defer done.Store(true)
							if err := w.Commit(); err != nil {
								t.Error(err)
							}
						})
					}
				}
				writer.Wait()
			}
		})
	}
}
