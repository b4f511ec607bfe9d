package mirror

import (
	"cmp"
	"io"
	"net"
	"time"

	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

const (
	// cancelGrace bounds the wait for a busy backend when a session ends, and the wait for a cancel request.
	cancelGrace = 5 * time.Second
	// cancelTimeout is how long a canceled statement may run before its connection is closed, which ends the session.
	// It is long to allow for a busy host.
	cancelTimeout = 30 * time.Second
	// cancelInterval is the interval between cancel requests for the same statement.
	cancelInterval = 100 * time.Millisecond
)

// backend is a connection to the private server. It uses the wire protocol directly, because a client library would
// send extra Sync messages and the backend must see only the client's.
type backend struct {
	server *generation
	conn   net.Conn
	fe     *pgproto3.Frontend
	pid    uint32
	key    []byte
}

// cancel sends a cancel request and returns after the server has signaled the backend.
func (b *backend) cancel() {
	conn, err := net.DialTimeout("unix", b.server.server.SocketFile(), time.Second)
	if err != nil {
		return
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(cancelGrace))
	msg, err := (&pgproto3.CancelRequest{ProcessID: b.pid, SecretKey: b.key}).Encode(nil)
	if err != nil {
		return
	}
	if _, err := conn.Write(msg); err == nil {
		_, _ = io.ReadAll(conn) // the server closes the connection after sending the signal
	}
}

func (b *backend) close() {
	_ = b.conn.SetDeadline(time.Now().Add(time.Second))
	b.fe.Send(&pgproto3.Terminate{})
	_ = b.fe.Flush()
	_ = b.conn.Close()
}

func fromWire(m *pgproto3.ErrorResponse) *sqlerr.Error {
	return fromPostgres(pgconn.ErrorResponseToPgError(m))
}

func fromPostgres(e *pgconn.PgError) *sqlerr.Error {
	return &sqlerr.Error{
		Severity: cmp.Or(e.SeverityUnlocalized, e.Severity), Code: e.Code, Message: e.Message, Detail: e.Detail,
		Hint: e.Hint, Position: int(e.Position), Where: e.Where, Schema: e.SchemaName, Table: e.TableName,
		Column: e.ColumnName, DataType: e.DataTypeName, Constraint: e.ConstraintName, Routine: e.Routine,
	}
}

func fatal(e *sqlerr.Error) *sqlerr.Error {
	e.Severity = "FATAL"
	return e
}

func unavailable(err error) *sqlerr.Error {
	return fatal(sqlerr.New(sqlerr.CannotConnectNow, "the private PostgreSQL server is not available: %v", err))
}
