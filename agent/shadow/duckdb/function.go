package duckdb

import (
	"errors"

	duck "github.com/duckdb/duckdb-go-bindings"

	"foreshadow/sql/result"
)

// Function implements an SQL function that returns text. It appends the result for row i of args to the empty buffer b,
// and returns nil for NULL. It must not retain args. DuckDB calls it concurrently, and once for equal constants.
type Function func(args []result.Column, i int, b []byte) ([]byte, error)

var parameterTypes = map[string]duck.Type{"UINTEGER": duck.TypeUInteger, "INTEGER": duck.TypeInteger,
	"UTINYINT": duck.TypeUTinyInt, "BLOB": duck.TypeBlob}

// Define registers an SQL function for all connections until the file is closed. Its results must be valid UTF-8.
func (c *Conn) Define(name string, types []string, do Function) error {
	def := &definition{do: do, db: c.db}
	f := scalar{name: name, result: duck.CreateLogicalType(duck.TypeVarchar), compute: def.compute, takesNull: true}
	for _, typ := range types {
		t := duck.CreateLogicalType(parameterTypes[typ])
		f.args, def.args = append(f.args, t), append(def.args, newDecoder(t))
	}
	return c.db.register(c.c, f)
}

// leastText is the lower bound of the limit set by LimitTexts.
const leastText = 512 << 20

// LimitTexts limits the total bytes that a Function returns for one chunk, which DuckDB's memory limit does not cover.
// At least 512 MB are always allowed.
func (d *DB) LimitTexts(bytes int64) { d.texts.Store(bytes) }

var errTooMuch = errors.New("FS53200:out of memory: the rows that are read at a time have too many large values")

type definition struct {
	do   Function
	args []*decoder
	db   *DB
}

func (def *definition) compute(n int, in duck.DataChunk, out duck.Vector) error {
	args := make([]result.Column, len(def.args))
	for i, d := range def.args {
		d.column(duck.DataChunkGetVector(in, duck.IdxT(i)), n, &args[i])
	}
	to, null := newOutput(out, n), nullsOf(n)
	defer to.close()
	b, total, most := make([]byte, 0, 256), 0, max(leastText, int(def.db.texts.Load()))
	for i := range n {
		text, err := def.do(args, i, b[:0])
		if total += len(text); total > most && total > len(text) {
			err = errTooMuch
		}
		switch {
		case err != nil:
			return err
		case text == nil:
			null[i/64] |= 1 << (i % 64)
		default:
			to.set(i, text)
			b = text
		}
	}
	setNulls(out, null)
	return nil
}
