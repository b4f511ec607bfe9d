package duckdb

import (
	"fmt"
	"strings"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// ReadParquet is the table function that reads Parquet files as one table, with the columns that they have: from a
// folder named year=2026 DuckDB would take one more.
func ReadParquet(files ...string) string {
	quoted := make([]string, len(files))
	for i, f := range files {
		quoted[i] = Quote(f)
	}
	return "read_parquet([" + strings.Join(quoted, ", ") + "], hive_partitioning = false)"
}

// WriteParquet cuts a chunk of rows into so many pieces. The name of the column that numbers them is longer than any of
// PostgreSQL's.
const (
	pieces      = 16
	pieceColumn = "the_piece_of_its_chunk_in_which_this_row_goes_to_the_writer_of_parquet"
)

// WriteParquet writes the rows of a SELECT to a file, in any order and with some options of COPY, and counts them.
//
// DuckDB's writer needs three to four times the bytes of the 2,048 rows that it gets at once, in each thread, and cannot put
// them on the disk. So it gets them in pieces: a join by what is no comparison passes over a chunk once for each row of its
// other side. The connection is told not to gather small chunks again, and stays so.
func (c *Conn) WriteParquet(query, file, options string) (rows int64, err error) {
	if err := c.ExecAlone("SET SESSION enable_caching_operators = false"); err != nil {
		return 0, err
	}
	rows, _, err = One[int64](c, fmt.Sprintf("COPY (SELECT r.* EXCLUDE (%[1]s) FROM (SELECT *, piece_of_chunk() AS %[1]s "+
		"FROM (%s\n)) r JOIN range(%d) p(n) ON xor(r.%[1]s, p.n) = 0) TO %[4]s (FORMAT parquet, %s)",
		pieceColumn, query, pieces, Quote(file), options))
	return rows, err
}

// registerPieces adds the function piece_of_chunk to a file's SQL.
func (d *DB) registerPieces(c duck.Connection) error {
	return d.register(c, scalar{name: "piece_of_chunk", result: duck.CreateLogicalType(duck.TypeBigInt), volatile: true,
		compute: func(n int, _ duck.DataChunk, out duck.Vector) error {
			of := unsafe.Slice((*int64)(duck.VectorGetData(out)), n)
			for i := range of {
				of[i] = int64(i * pieces / n)
			}
			return nil
		}})
}
