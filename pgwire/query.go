package pgwire

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// query serves a simple query. Its statements share one implicit transaction unless they control transactions
// themselves.
func (c *client) query(ctx context.Context, body []byte) error {
	err := malformed("Query")
	if text, rest, ok := bytes.Cut(body, []byte{0}); ok && len(rest) == 0 {
		c.dropPortal("")
		c.dropStatement("")
		err = c.runAll(c.work.context(ctx), string(text))
	}
	if c.out.err != nil {
		return c.out.err
	}
	if isFatal(err) {
		return err
	}
	if err != nil {
		c.reportError(ctx, err)
	}
	return c.finish(ctx)
}

// simpleTries limits the attempts at a statement whose result type changes between preparing and running.
const simpleTries = 5

func (c *client) runAll(ctx context.Context, query string) error {
	c.trace = traceOf(query)
	texts, err := c.split(ctx, query)
	if err != nil {
		return err
	}
	if len(texts) == 0 {
		c.out.send(&pgproto3.EmptyQueryResponse{})
	}
	for _, t := range texts {
		if err := c.simple(ctx, t, simpleTries); err != nil {
			return err
		}
		c.measure(sqlerr.Success)
		c.began = time.Now()
	}
	return nil
}

// simple prepares, binds and runs one statement. Results are text, except from a binary cursor.
func (c *client) simple(ctx context.Context, t session.Text, tries int) error {
	recode := c.recodes(&t)
	prepared, err := c.prepare(ctx, t, nil)
	if err != nil {
		return err
	}
	c.sendNotices() // parse notices precede the rows
	defer c.release("statement", prepared)
	if len(prepared.Params()) > 0 {
		return sqlerr.New("42P02", "there is no parameter $1")
	}

	var formats []int16
	if b, ok := prepared.(session.Binary); ok && b.Binary() {
		formats = []int16{1}
	}
	p, err := c.newPortal(ctx, prepared, nil, formats)
	if err != nil {
		return err
	}
	defer p.close(c)

	err = c.start(ctx, p, 0)
	// A statement without rows, such as CREATE TABLE AS, may already have had an effect and is not retried.
	if errors.Is(err, session.ErrResultType) && tries > 1 && (p.fields != nil || p.copies()) {
		return c.simple(ctx, t, tries-1)
	}
	if err != nil { // PostgreSQL sends no row description either
		return err
	}

	if p.fields != nil && !p.copies() {
		c.out.send(rowDescription(p.fields, p.formats))
	}
	if _, err = c.run(ctx, p, 0); err == nil {
		recode()
	}
	return err
}
