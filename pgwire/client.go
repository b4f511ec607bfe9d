package pgwire

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/pgwire/charset"
	"foreshadow/pgwire/encode"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// client serves the messages of an authenticated connection. All methods except notified run on the connection's
// goroutine.
type client struct {
	in    *reader
	out   *writer
	log   *slog.Logger
	work  *cancelScope
	ended *atomic.Pointer[sqlerr.Error]
	sess  session.Session

	options *Options
	began   time.Time // when the current statement was received
	trace   trace     // of the current statement

	statements map[string]*statement
	portals    map[string]*portal
	skipping   bool // after an error, until Sync

	charset  *charset.Charset  // the encoding at startup
	reported map[string]string // last ParameterStatus values sent
	set      *encode.Settings
	setFor   [3]string

	mu   sync.Mutex // guards idle, and out while it is set
	idle bool       // waiting for a message, outside a transaction
}

func newClient(c *conn, sess session.Session) *client {
	c.out.charset = charset.Find(c.startup.Encoding)
	return &client{in: c.in, out: c.out, log: c.log, work: &c.work, ended: &c.ended, sess: sess, options: &c.server.o,
		statements: map[string]*statement{}, portals: map[string]*portal{}, reported: map[string]string{},
		charset: c.out.charset}
}

func (c *client) loop(ctx context.Context, limit int) error {
	ctx, end := context.WithCancel(session.WithProgress(ctx, c.out.sendProgress))
	defer end()
	for {
		if c.in.buffered() == 0 {
			c.work.setWaiting()
		}
		kind, body, err := c.in.next(limit)
		idleErr := c.setIdle(false)
		if err == nil {
			err = idleErr
		}
		if why := c.ended.Load(); err == nil && why != nil {
			err = why // do not process messages that are already buffered
		}
		if err != nil {
			return err
		}
		if err := c.handle(ctx, kind, body); err != nil {
			return err
		}
	}
}

// handle serves one message. It reports statement errors to the client, and returns only errors that end the
// connection.
func (c *client) handle(ctx context.Context, kind byte, body []byte) error {
	if c.skipping && kind != 'S' && kind != 'X' {
		return nil
	}
	var err error
	c.began = time.Now()
	working := c.work.context(ctx)
	switch kind {
	case 'Q':
		return c.query(ctx, body)
	case 'P':
		err = c.parse(working, body)
	case 'B':
		err = c.bind(working, body)
	case 'D':
		err = c.describe(working, body)
	case 'E':
		err = c.execute(working, body)
	case 'C':
		err = c.closeObject(body)
	case 'H':
		return c.out.flush()
	case 'S':
		c.skipping = false
		return c.finish(ctx)
	case 'X':
		return errDone
	case 'F': // fast-path function call
		c.reportError(ctx, sqlerr.New(sqlerr.FeatureNotSupported, "function calls by protocol message are not supported").
			WithHint("Call the function in a SELECT."))
		return c.finish(ctx)
	case 'd', 'c', 'f': // remainder of a failed COPY; PostgreSQL ignores it too
		return nil
	default:
		return sqlerr.New(sqlerr.ProtocolViolation, "invalid frontend message type %d", kind)
	}
	if err == nil || c.out.err != nil {
		return c.out.writeIfFull()
	}

	if isFatal(err) {
		return err
	}
	c.skipping = true
	c.reportError(ctx, err)
	return c.out.flush() // the client may wait for the error, and its Flush would be skipped
}

// split decodes a query string from the client's encoding and splits it into statements.
func (c *client) split(ctx context.Context, query string) ([]session.Text, error) {
	text, err := c.out.charset.Decode([]byte(query))
	if err != nil {
		return nil, err
	}
	if !utf8.Valid(text) {
		return nil, sqlerr.New("22021", `invalid byte sequence for encoding "UTF8"`)
	}
	return c.sess.Parse(ctx, string(text))
}

// finish ends the implicit transaction and its portals, and sends ReadyForQuery.
func (c *client) finish(ctx context.Context) error {
	ctx = c.work.renewed(ctx)
	if err := c.sess.Sync(ctx); isFatal(err) {
		return err
	} else if err != nil {
		c.sendNotices()
		c.out.send(errorResponse(sqlerr.From(err)))
	}
	outside := c.sess.TxStatus() == 'I'
	if outside {
		c.dropPortals()
	}
	c.sendNotices()
	if outside {
		c.sendNotifications()
	}
	c.sendStatus()
	return c.ready()
}

func (c *client) ready() error {
	c.work.setWaiting()
	tx := c.sess.TxStatus()
	c.out.send(&pgproto3.ReadyForQuery{TxStatus: tx})
	if err := c.out.flush(); err != nil {
		return err
	}
	return c.setIdle(tx == 'I')
}

func (c *client) close() {
	_ = c.setIdle(false)
	c.dropPortals()
	c.dropStatements()
	c.release("session", c.sess)
}

// release closes an object of the session. An error no longer matters to the client.
func (c *client) release(what string, object io.Closer) {
	if object == nil {
		return
	}
	if err := object.Close(); err != nil {
		c.log.Debug("could not close an object", "object", what, "error", err)
	}
}

func malformed(name string) error {
	return sqlerr.New(sqlerr.ProtocolViolation, "invalid message format").
		WithDetail("A message of type %s could not be read.", name)
}
