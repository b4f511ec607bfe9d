package duckdb

import (
	"errors"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// Replacement gives what stands in the place of a string, nil for the string itself. DuckDB gets no copy of one that is
// lent: it must stay where it is until the query has ended, and lie outside of Go's memory.
type Replacement func(v []byte) (other []byte, lent bool, err error)

// DefineReplacement adds a function to SQL, for all connections until the file is closed, that replaces some strings of
// a type, VARCHAR or BLOB. DuckDB calls it from several threads at once.
func (c *Conn) DefineReplacement(name, typ string, do Replacement) error {
	t := map[string]duck.Type{"VARCHAR": duck.TypeVarchar, "BLOB": duck.TypeBlob}[typ]
	return c.db.register(c.c, unary(name, t, t, do.compute))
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

// errUndecided says that the types of a query's columns follow from its parameters, when it runs.
var errUndecided = errors.New("the types of the columns are not known yet")

// Columns gives the names and the types, VARCHAR, BLOB or none, of what a query returns.
func (c *Conn) Columns(sql string, args []any) (names, types []string, err error) {
	s, err := c.prepare(sql, args)
	if err != nil {
		return nil, nil, err
	}
	defer s.close()
	if duck.PreparedStatementType(s.p) != duck.StatementTypeSelect {
		return nil, nil, ErrNotQuery
	}
	strings := map[duck.Type]string{duck.TypeVarchar: "VARCHAR", duck.TypeBlob: "BLOB"}
	for i := range duck.PreparedStatementColumnCount(s.p) {
		if duck.PreparedStatementColumnType(s.p, i) == duck.TypeInvalid {
			return nil, nil, errUndecided
		}
		names = append(names, duck.PreparedStatementColumnName(s.p, i))
		types = append(types, strings[duck.PreparedStatementColumnType(s.p, i)])
	}
	return names, types, nil
}
