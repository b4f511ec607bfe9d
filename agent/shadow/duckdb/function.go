package duckdb

import (
	"errors"

	duck "github.com/duckdb/duckdb-go-bindings"

	"foreshadow/sql/result"
	"unsafe"
)

// Function implements an SQL function that returns text. It appends the result for row i of args to the empty buffer b,
// and returns nil for NULL. It must not retain args. DuckDB calls it concurrently, and once for equal constants.
type Function func(args []result.Column, i int, b []byte) ([]byte, error)

// Define registers an SQL function for all connections until the file is closed. Its results must be valid UTF-8.
func (c *Conn) Define(name string, types []string, do Function) error {
	f := scalar{name: name, result: duck.CreateLogicalType(duck.TypeVarchar), takesNull: true}
	codecs := make([]codec, len(types))
	for i, typ := range types {
		f.args = append(f.args, duck.CreateLogicalType(typeNamed(typ)))
		codecs[i] = newCodec(f.args[i])
	}
	f.compute = func(n int, in duck.DataChunk, out duck.Vector) error {
		args := make([]result.Column, len(codecs))
		for i := range codecs {
			codecs[i].column(duck.DataChunkGetVector(in, duck.IdxT(i)), n, &args[i])
		}
		return do.compute(n, args, out, max(leastText, int(c.db.texts.Load())))
	}
	return c.db.register(c.c, f)
}

// leastText is the lower bound of the limit set by LimitTexts.
const leastText = 512 << 20

// LimitTexts limits the total bytes that a Function returns for one chunk, which DuckDB's memory limit does not cover.
// At least 512 MB are always allowed.
func (d *DB) LimitTexts(bytes int64) { d.texts.Store(bytes) }

var errTooMuch = errors.New("FS53200:out of memory: the rows that are read at a time have too many large values")

// compute calls the function for n rows, whose results may total most bytes.
func (do Function) compute(n int, args []result.Column, out duck.Vector, most int) error {
	to, null := newOutput(out, n), nullsOf(n)
	defer to.close()

	b, total := make([]byte, 0, 256), 0
	for i := range n {
		text, err := do(args, i, b[:0])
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

// Replacement returns the replacement for a string, or nil to keep the string. A lent result is not copied, so it must
// be outside Go's heap and stay valid until the query ends.
type Replacement func(v []byte) (other []byte, lent bool, err error)

// DefineReplacement registers an SQL function that replaces VARCHAR or BLOB values, for all connections until the file
// is closed. DuckDB calls it concurrently.
func (c *Conn) DefineReplacement(name, typ string, do Replacement) error {
	return c.db.register(c.c, unary(name, typeNamed(typ), typeNamed(typ), do.compute))
}

func (do Replacement) compute(n int, in duck.DataChunk, out duck.Vector) error {
	from := duck.DataChunkGetVector(in, 0)
	values, null := unsafe.Slice((*stringT)(duck.VectorGetData(from)), n), nullsOf(n, from)
	type replaced struct {
		by   []byte
		lent bool
	}
	others := map[int]replaced{}
	for i := range values {
		if isSet(null, i) {
			continue
		}
		other, lent, err := do(values[i].bytes())
		if err != nil {
			return err
		}
		if other != nil {
			others[i] = replaced{other, lent}
		}
	}

	if len(others) == 0 {
		duck.VectorReferenceVector(out, from)
		return nil
	}
	setNulls(out, null)
	to := newOutput(out, n)
	defer to.close()

	for i := range values {
		switch other, ok := others[i]; {
		case isSet(null, i):
		case ok && other.lent:
			to.rows[i] = long{size: uint32(len(other.by)), at: uintptr(unsafe.Pointer(unsafe.SliceData(other.by)))}
			copy(to.rows[i].prefix[:], other.by)
		case ok:
			to.set(i, other.by)
		default:
			to.set(i, values[i].bytes())
		}
	}
	return nil
}

// errUndecided means that a query's column types depend on its parameters.
var errUndecided = errors.New("the types of the columns are not known yet")

// Columns returns the names and DuckDB types of a query's columns.
func (c *Conn) Columns(sql string, args []any) (names, types []string, err error) {
	s, err := c.prepare(sql, args)
	if err != nil {
		return nil, nil, err
	}
	defer s.close()
	if duck.PreparedStatementType(s.p) != duck.StatementTypeSelect {
		return nil, nil, ErrNotQuery
	}
	for i := range duck.PreparedStatementColumnCount(s.p) {
		if duck.PreparedStatementColumnType(s.p, i) == duck.TypeInvalid {
			return nil, nil, errUndecided
		}
		names = append(names, duck.PreparedStatementColumnName(s.p, i))
		types = append(types, dataTypes[duck.PreparedStatementColumnType(s.p, i)].name)
	}
	return names, types, nil
}
