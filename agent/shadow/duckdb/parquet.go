package duckdb

import (
	"fmt"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"

	"foreshadow/sql/quote"
)

// ReadParquet returns the table function call that reads Parquet files as one table. Hive partitioning is off, because
// a directory named year=2026 would add a column.
func ReadParquet(files ...string) string {
	return "read_parquet([" + quote.List(files, quote.Standard) + "], hive_partitioning = false)"
}

// WriteParquet splits each chunk into pieces. pieceColumn is too long to collide with a PostgreSQL column name.
const (
	pieces      = 16
	pieceColumn = "the_piece_of_its_chunk_in_which_this_row_goes_to_the_writer_of_parquet"
)

// WriteParquet writes the rows of a SELECT to a file in any order, with extra COPY options, and returns the row count.
//
// In each thread, DuckDB's writer needs three to four times the size of a 2,048-row chunk, and cannot spill. Chunks are
// therefore split by a nested-loop join, which emits one piece per row of its other side. Recombining small chunks is
// disabled for the rest of the connection's life.
func (c *Conn) WriteParquet(query, file, options string) (rows int64, err error) {
	if err := c.ExecAlone("SET SESSION enable_caching_operators = false"); err != nil {
		return 0, err
	}
	rows, _, err = One[int64](c, fmt.Sprintf("COPY (SELECT r.* EXCLUDE (%[1]s) FROM (SELECT *, piece_of_chunk() AS %[1]s "+
		"FROM (%s\n)) r JOIN range(%d) p(n) ON xor(r.%[1]s, p.n) = 0) TO %[4]s (FORMAT parquet, %s)",
		pieceColumn, query, pieces, quote.Standard(file), options))
	return rows, err
}

func pieceOfChunk(n int, _ duck.DataChunk, out duck.Vector) error {
	of := unsafe.Slice((*int64)(duck.VectorGetData(out)), n)
	for i := range of {
		of[i] = int64(i * pieces / n)
	}
	return nil
}
