package duckdb

import (
	"errors"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// Replacement returns the replacement for a string, or nil to keep the string. A lent result is not copied, so it must
// be outside Go's heap and stay valid until the query ends.
type Replacement func(v []byte) (other []byte, lent bool, err error)

// DefineReplacement registers an SQL function that replaces VARCHAR or BLOB values, for all connections until the file
// is closed. DuckDB calls it concurrently.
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

// errUndecided means that a query's column types depend on its parameters.
var errUndecided = errors.New("the types of the columns are not known yet")

// Columns returns the names and types of a query's columns. Types other than VARCHAR and BLOB are "".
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
