package pgwire

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/sql/sqlerr"
)

// isFatal reports whether an error has ended the session. The connection then closes, as in PostgreSQL, so that pools do
// not keep using it.
func isFatal(err error) bool {
	var e *sqlerr.Error
	return errors.As(err, &e) && e.Severity == "FATAL"
}

// reportError reports an error and aborts the open transaction, even for a protocol-level error.
func (c *client) reportError(ctx context.Context, err error) {
	ctx = c.work.renewed(ctx)
	if err := c.sess.Fail(ctx); err != nil {
		c.log.Warn("cannot fail a transaction", "error", err)
	}
	for _, p := range c.portals { // running portals end with the transaction
		if p.rows != nil && p.name == "" {
			p.stop(c)
			p.aborted = true
		}
	}
	e := sqlerr.From(err)
	c.measure(e.Code)
	if e.Code == sqlerr.Internal {
		c.log.Error("internal error", "error", e.Message)
	}
	c.sendNotices()
	c.out.send(errorResponse(e))
}

func (c *client) sendNotices() {
	for _, n := range c.sess.Notices() {
		notice := pgproto3.NoticeResponse(*errorResponse(n))
		c.out.send(&notice)
	}
}

// errorResponse converts an error, whose position is already relative to the whole query string.
func errorResponse(e *sqlerr.Error) *pgproto3.ErrorResponse {
	severity, code := cmp.Or(e.Severity, "ERROR"), e.Code
	if len(code) != 5 {
		code = sqlerr.Internal
	}
	return &pgproto3.ErrorResponse{
		Severity: severity, SeverityUnlocalized: severity, Code: code, Message: clean(e.Message),
		Detail: clean(e.Detail), Hint: clean(e.Hint), Position: int32(e.Position), Where: clean(e.Where),
		SchemaName: clean(e.Schema), TableName: clean(e.Table), ColumnName: clean(e.Column), DataTypeName: clean(e.DataType),
		ConstraintName: clean(e.Constraint), Routine: clean(e.Routine),
	}
}

// clean removes zero bytes, which would end a field early.
func clean(s string) string { return strings.ReplaceAll(s, "\x00", "") }
