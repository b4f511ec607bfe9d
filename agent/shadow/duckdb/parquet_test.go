package duckdb

import (
	"fmt"
	"path/filepath"
	"testing"
)

func TestWriteParquetWritesEachRowOnce(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	file := filepath.Join(t.TempDir(), "rows.parquet")
	for _, n := range []int64{0, 1, pieces - 1, pieces + 1, 2048, 5000} {
		query := fmt.Sprintf("SELECT i AS n, {'n': 7} AS p, nullif(i %% 3, 0)::VARCHAR AS r FROM range(%d) t(i)", n)
		rows, err := c.WriteParquet(query, file, "COMPRESSION zstd")
		if err != nil {
			t.Fatal(err)
		}
		missing, _, err := One[int64](c, "SELECT count(*) FROM ("+query+" EXCEPT ALL FROM "+ReadParquet(file)+")")
		if err != nil || rows != n || missing != 0 {
			t.Errorf("of %d rows %d were written, and %d are missing: %v", n, rows, missing, err)
		}
	}
}
