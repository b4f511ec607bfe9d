// Package session defines the interfaces between a connection and the SQL engine. pgwire calls them and sql/engine
// implements them; neither imports the other.
package session

import (
	"context"
	"net"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// ErrResultType is returned before the first row if a statement's columns have changed since it was prepared.
var ErrResultType = sqlerr.New(sqlerr.FeatureNotSupported, "cached plan must not change result type").
	WithRoutine("RevalidateCachedQuery").
	WithHint("Its columns differ at these times. Prepare it again or, if that does not help, name the columns instead of *.")

// Startup describes an authenticated client.
type Startup struct {
	User, Database string
	Params         map[string]string // the startup message's other parameters
	Encoding       string            // the client encoding that the connection converts; "" is UTF8
	Remote         string            // client address, for auditing
	Via            string            // the agent that relays the connection, or ""
	TLS            bool
	ChannelBound   bool // SCRAM-SHA-256-PLUS was used

	PID    uint32          // the process ID reported to the client
	Signal func(ends bool) // cancels the statement or ends the connection; may be nil
}

// Text is one statement of a query string. Offset is the number of characters before it. The session adds Offset to
// error positions; the connection passes them on unchanged.
type Text struct {
	SQL    string
	Offset int
	Parsed any // set by Session.Parse for Prepare; may be nil
}

// Session is an authenticated connection's interface to the engine. It is not safe for concurrent use. A cancel request
// cancels the context of the current call. Longer-lived results, such as portals, are affected only if they are in use.
type Session interface {
	// Status returns the parameters to report. It is called at startup and after each Sync.
	Status() map[string]string
	// Settings returns the current TimeZone, DateStyle and IntervalStyle. They can change before Status reports them, as
	// when one message sets them and reads rows.
	Settings(ctx context.Context) (map[string]string, error)
	// Parse splits a query string into statements. As in PostgreSQL, a syntax error anywhere rejects the whole string.
	Parse(ctx context.Context, sql string) ([]Text, error)
	// Prepare analyzes one statement. Missing and zero OIDs are inferred.
	Prepare(ctx context.Context, t Text, paramOIDs []uint32) (Statement, error)
	// Prepared returns a statement created by PREPARE, or nil. The caller must close it. Such statements share a
	// namespace with those of Parse messages.
	Prepared(ctx context.Context, name string) (Statement, error)
	// OnExecute is called once, at startup, with the function by which EXECUTE finds statements of Parse messages (nil
	// if unknown).
	OnExecute(parsed func(name string) Statement)
	// Fail aborts an open transaction block, or ends the implicit transaction. It is called after every error, including
	// protocol errors such as an unknown statement name.
	Fail(ctx context.Context) error
	// Sync ends the implicit transaction: at the end of a simple query and at each Sync message, also after an error.
	Sync(ctx context.Context) error
	// TxStatus is I, T or E as in ReadyForQuery.
	TxStatus() byte
	// Notices returns and clears the pending notices.
	Notices() []*sqlerr.Error
	Notifier
	// Proxy is non-nil for a session on a predictive instance. The connection sends Start to the client and then copies
	// bytes in both directions.
	Proxy() *Proxy
	Close() error
}

// Cursors may be implemented by a Session with SQL cursors. They share a namespace with portals, and both can be read
// by FETCH or Execute.
type Cursors interface {
	// Cursor returns a cursor's columns, or nil if it does not exist.
	Cursor(ctx context.Context, name string) ([]result.Field, error)
	// Open names a portal that returns rows. From then on only Fetch reads it.
	Open(ctx context.Context, name string, p Portal) error
	// Fetch returns at most limit more rows (0 means all).
	Fetch(ctx context.Context, name string, limit int64) (result.Rows, error)
	// Drop closes a cursor or portal, if it exists.
	Drop(name string)
}

// Notification is a message on a LISTEN channel.
type Notification struct {
	PID              uint32 // of the sending backend; 0 for the agent
	Channel, Payload string
}

// Notifier is the part of a Session that supports LISTEN. Notifications returns and clears the pending
// notifications; it is called outside transactions. OnNotify is called once, at startup, with a callback that any
// goroutine may call when a notification arrives.
type Notifier interface {
	Notifications() []Notification
	OnNotify(func())
}

// Proxy is a server connection that has completed startup. Start holds its ParameterStatus and ReadyForQuery messages,
// without BackendKeyData. Cancel, which is called from another goroutine, cancels its running statement.
type Proxy struct {
	Conn   net.Conn
	Start  []byte
	Cancel func()
}

// Statement is a prepared statement.
type Statement interface {
	Params() []uint32
	// Fields is nil for statements that return no rows, including COPY.
	Fields() []result.Field
	Bind(ctx context.Context, params []Param, resultFormats []int16) (Portal, error)
	Close() error
}

// Binary may be implemented by a Statement that returns binary rows to a simple query, such as FETCH from a BINARY
// cursor.
type Binary interface{ Binary() bool }

// Param is one bound value in the format the client chose; a nil Value is NULL.
type Param struct {
	Format int16
	Value  []byte
}

// Portal is a bound statement. Rows starts it and is called once. A statement without a result returns empty Rows with
// a tag.
type Portal interface {
	Fields() []result.Field
	Rows(ctx context.Context) (result.Rows, error)
	// Copy reports whether the rows are CopyData payloads: one Encoded column in COPY's format. Fields then lists the
	// copied columns, and a first field of type bytea indicates binary format.
	Copy() bool
	Close() error
}
