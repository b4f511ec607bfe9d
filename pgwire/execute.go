package pgwire

import (
	"context"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/sql/sqlerr"
)

var errAborted = sqlerr.New(sqlerr.InFailedTransaction,
	"current transaction is aborted, commands ignored until end of transaction block")

// execute runs or resumes a portal. It never sends a RowDescription.
func (c *client) execute(ctx context.Context, body []byte) error {
	var m pgproto3.Execute
	if err := m.Decode(body); err != nil {
		return malformed("Execute")
	}

	p, err := c.findPortal(ctx, m.Portal)
	switch {
	case err != nil:
		return err
	case p.session == nil && p.name == "":
		c.out.send(&pgproto3.EmptyQueryResponse{})
		return nil
	case p.aborted:
		return errAborted
	case p.done && (p.fields == nil || p.copies()):
		return sqlerr.New(sqlerr.ObjectNotInState, "portal \"%s\" cannot be run", m.Portal)
	case p.done:
		c.out.send(&pgproto3.CommandComplete{CommandTag: []byte("SELECT 0")})
		return nil
	}
	if p.statement != nil {
		c.trace = p.statement.trace
	}

	suspended, err := c.run(ctx, p, max(int64(int32(m.MaxRows)), 0))
	if suspended {
		c.sendNotices()
		c.out.send(&pgproto3.PortalSuspended{})
	}
	if err == nil && p.statement != nil && p.statement.recode != nil {
		p.statement.recode()
	}
	if err == nil {
		c.measure(sqlerr.Success)
	}
	return err
}
