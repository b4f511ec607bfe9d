package mirror

import (
	"context"
	"strconv"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5/pgproto3"
)

// maxOwnStatements bounds how many of the engine's own queries stay prepared.
const maxOwnStatements = 64

// statement holds the data needed to prepare a statement again on another server.
type statement struct {
	sql    string
	name   string // name in the backend
	oids   []uint32
	fields []result.Field
	params []uint32
	epoch  int
	later  bool // prepared lazily by Check
}

func (w *wire) prepare(st *statement) error {
	w.send(&pgproto3.Parse{Name: st.name, Query: st.sql, ParameterOIDs: st.oids},
		&pgproto3.Describe{ObjectType: 'S', Name: st.name}, &pgproto3.Flush{})
	if err := w.flush(); err != nil {
		return err
	}

	for {
		msg, err := w.receive()
		if err != nil {
			return err
		}
		switch m := msg.(type) {
		case *pgproto3.ParseComplete:
		case *pgproto3.ParameterDescription:
			st.params = append([]uint32(nil), m.ParameterOIDs...)
		case *pgproto3.RowDescription:
			st.fields, st.epoch = fieldsOf(m), w.epoch
			return nil
		case *pgproto3.NoData:
			st.fields, st.epoch = nil, w.epoch
			return nil
		default:
			return w.unexpected(m)
		}
	}
}

// fieldsOf copies a row description, which the next message overwrites.
func fieldsOf(m *pgproto3.RowDescription) []result.Field {
	out := make([]result.Field, len(m.Fields))
	for i, f := range m.Fields {
		out[i] = result.Field{
			Name: string(f.Name), TableOID: f.TableOID, AttNum: f.TableAttributeNumber,
			TypeOID: f.DataTypeOID, TypeSize: f.DataTypeSize, TypMod: f.TypeModifier,
		}
	}
	return out
}

// nextName returns a statement or portal name that no client would choose.
func (s *Session) nextName(kind string) string {
	s.serial++
	return "foreshadow_" + kind + strconv.Itoa(s.serial)
}

func unprepared(name string) error {
	return sqlerr.New(sqlerr.InvalidStatementName, "prepared statement %q does not exist", name).
		WithRoutine("FetchPreparedStatement")
}

// prepared returns a statement, preparing it in the current backend if necessary.
func (s *Session) prepared(name string) (*statement, error) {
	st := s.stmts[name]
	if st == nil {
		return nil, unprepared(name)
	}
	if st.epoch != s.wire.epoch { // another backend, or the client has run DISCARD ALL
		if err := s.wire.prepare(st); err != nil {
			return nil, err
		}
	}
	return st, nil
}

// bind creates a portal for a prepared statement. The Bind message is sent with the first fetch.
func (s *Session) bind(name string, params [][]byte, formats, resultFormats []int16) (*rows, error) {
	st, err := s.prepared(name)
	if err != nil {
		return nil, err
	}
	r := &rows{wire: &s.wire, portal: s.nextName("p"), fields: st.fields, txEpoch: s.wire.txEpoch}
	s.wire.send(&pgproto3.Bind{DestinationPortal: r.portal, PreparedStatement: st.name, ParameterFormatCodes: formats,
		Parameters: params, ResultFormatCodes: resultFormats})
	return r, nil
}

// Query runs an internal query of the engine in the client's transaction and returns its rows as text; nil is NULL.
// Once prepared, the query takes one round trip and does not end the implicit transaction. In a failed transaction,
// Query returns 25P02. An error fails the transaction, as with any statement.
func (s *Session) Query(ctx context.Context, sql string, args ...string) ([][]*string, error) {
	end, err := s.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	if s.wire.tx == 'E' {
		return nil, sqlerr.New(sqlerr.InFailedTransaction,
			"current transaction is aborted, commands ignored until end of transaction block")
	}
	return s.query(sql, args...)
}

// query is Query for callers that hold the session's lock.
func (s *Session) query(sql string, args ...string) ([][]*string, error) {
	name, err := s.prepareOwn(sql)
	if err != nil {
		return nil, err
	}
	r, err := s.bind(name, parameters(args), nil, nil)
	if err != nil {
		return nil, err
	}
	if err := r.readAll(); err != nil {
		return nil, err
	}
	return r.texts(), nil
}

func parameters(args []string) [][]byte {
	params := make([][]byte, len(args))
	for i, a := range args {
		params[i] = []byte(a)
	}
	return params
}

func (s *Session) prepareOwn(sql string) (string, error) {
	if name, ok := s.own[sql]; ok {
		return name, nil
	}
	if len(s.own) >= maxOwnStatements {
		for _, name := range s.own {
			s.deallocate(name)
		}
		clear(s.own)
	}
	st := &statement{sql: sql, name: s.nextName("q")}
	if err := s.wire.prepare(st); err != nil {
		return "", err
	}
	s.stmts[st.name], s.own[sql] = st, st.name
	return st.name, nil
}
