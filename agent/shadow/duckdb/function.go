package duckdb

import (
	"errors"

	duck "github.com/duckdb/duckdb-go-bindings"

	"foreshadow/sql/result"
)

// Function computes one text of a function of SQL: from row i of its arguments, which it must not keep, appended to b,
// which is empty. nil is NULL. DuckDB calls it from several threads at once, and not again for equal constants.
type Function func(args []result.Column, i int, b []byte) ([]byte, error)

// parameterTypes are the types that arguments of a Function can have.
var parameterTypes = map[string]duck.Type{"UINTEGER": duck.TypeUInteger, "INTEGER": duck.TypeInteger,
	"UTINYINT": duck.TypeUTinyInt, "BLOB": duck.TypeBlob}

// Define adds a function to SQL, for all connections until the file is closed. It gives a VARCHAR, whose bytes must be
// UTF-8.
func (c *Conn) Define(name string, types []string, do Function) error {
	def := &definition{do: do, db: c.db}
	f := scalar{name: name, result: duck.CreateLogicalType(duck.TypeVarchar), compute: def.compute, takesNull: true}
	for _, typ := range types {
		t := duck.CreateLogicalType(parameterTypes[typ])
		f.args, def.args = append(f.args, t), append(def.args, newDecoder(t))
	}
	return c.db.register(c.c, f)
}

// leastText is how many bytes the texts of a chunk of rows may always have together.
const leastText = 512 << 20

// LimitTexts sets how many bytes the texts that a Function gives for a chunk of rows may have together; 512 MB are always
// allowed. DuckDB does not count them as its memory.
func (d *DB) LimitTexts(bytes int64) { d.texts.Store(bytes) }

// errTooMuch has an SQLSTATE as errors of statements have.
var errTooMuch = errors.New("FS53200:out of memory: the rows that are read at a time have too many large values")

// definition is a Function with what reads its arguments.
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
