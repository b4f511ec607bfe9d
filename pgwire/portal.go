package pgwire

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/pgwire/encode"
	"foreshadow/sql/result"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// portal is a bound statement and its read position. An Execute with a row limit can leave it in the middle of a batch.
type portal struct {
	session   session.Portal // nil for an empty query
	statement *statement     // nil in a simple query, where the caller owns it
	fields    []result.Field
	formats   []int16
	name      string // cursor name, if any; FETCH may consume rows between Executes

	rows      result.Rows
	encoder   *encode.Encoder
	batch     *result.Batch
	next      int
	suspended bool
	done      bool
	aborted   bool
}

func (p *portal) copies() bool { return p.session != nil && p.session.Copy() }

func (p *portal) close(c *client) {
	p.stop(c)
	c.release("portal", p.session)
	if p.statement != nil {
		p.statement.release(c)
	}
}

func (p *portal) stop(c *client) {
	c.release("rows", p.rows)
	p.rows, p.batch = nil, nil
}

// findPortal looks up a portal by name. As in PostgreSQL, SQL cursors are portals too.
func (c *client) findPortal(ctx context.Context, name string) (*portal, error) {
	if p, ok := c.portals[name]; ok {
		return p, nil
	}
	if cursors, ok := c.sess.(session.Cursors); ok && name != "" {
		if fields, err := cursors.Cursor(ctx, name); err != nil || fields != nil {
			return &portal{fields: fields, formats: make([]int16, len(fields)), name: name}, err
		}
	}
	return nil, sqlerr.New(sqlerr.InvalidCursorName, "portal %q does not exist", name)
}

func (c *client) dropPortal(name string) {
	if p, ok := c.portals[name]; ok {
		delete(c.portals, name)
		p.close(c)
	}
}

func (c *client) dropPortals() {
	for name := range c.portals {
		c.dropPortal(name)
	}
}

// start starts a portal if necessary. For a cursor it fetches the next rows on every call.
func (c *client) start(ctx context.Context, p *portal, limit int64) (err error) {
	switch {
	case p.name != "":
		p.rows, err = c.sess.(session.Cursors).Fetch(ctx, p.name, limit)
	case p.rows == nil:
		p.rows, err = p.session.Rows(ctx)
	default:
		return nil
	}
	if err == nil {
		p.encoder, err = encode.New(p.fields, p.formats, func() (*encode.Settings, error) { return c.settings(ctx) })
	}
	if err == nil {
		p.encoder.Apart = c.out.charset == nil // values written separately are not converted
		p.encoder.Charset = c.out.charset
	}
	if p.copies() { // the columns are known only now
		p.fields = p.session.Fields()
	}
	return err
}

// run starts or resumes a portal and sends at most limit rows (0 means all).
func (c *client) run(ctx context.Context, p *portal, limit int64) (suspended bool, err error) {
	if err := c.start(ctx, p, limit); err != nil {
		return false, err
	}
	if p.name != "" {
		defer p.stop(c)
	}

	var sent int64
	if p.copies() {
		err = p.copyOut(ctx, c.out)
	} else {
		sent, err = p.sendRows(ctx, c.out, limit)
	}
	if err != nil {
		return false, err
	}

	if limit > 0 && sent == limit {
		p.suspended = true
		result.Pause(p.rows)
		return true, nil
	}
	c.complete(p, sent)
	return false, nil
}

func (p *portal) sendRows(ctx context.Context, out *writer, limit int64) (sent int64, err error) {
	out.acquireBuffer()
	for limit == 0 || sent < limit {
		if p.batch == nil || p.next >= p.batch.Len {
			if l, ok := p.rows.(result.Live); ok && l.Live() {
				if err := out.write(); err != nil {
					return sent, err
				}
			}
			if err := p.more(ctx); errors.Is(err, io.EOF) {
				return sent, nil
			} else if err != nil {
				return sent, err
			}
			continue
		}

		end := p.batch.Len
		if limit > 0 {
			end = int(min(int64(end), int64(p.next)+limit-sent))
		}
		for ; p.next < end; p.next++ {
			if out.buf, err = p.encoder.AppendRow(out.buf, p.batch, p.next); err != nil {
				return sent, err
			}
			if out.buf, err = p.encoder.Complete(out.buf, out.writeDirect); err != nil {
				return sent, err
			}
			sent++
			if err := out.writeIfFull(); err != nil {
				return sent, err
			}
		}
	}
	return sent, nil
}

func (p *portal) more(ctx context.Context) (err error) {
	if p.batch, err = p.rows.Next(ctx); err != nil {
		p.batch = nil
		return err
	}
	p.next = 0
	return p.encoder.Batch(p.batch)
}

// complete sends a finished statement's notices and command tag.
func (c *client) complete(p *portal, sent int64) {
	tag := p.rows.Tag()
	if p.suspended && strings.HasPrefix(tag, "SELECT ") {
		tag = "SELECT " + strconv.FormatInt(sent, 10) // PostgreSQL counts the rows of this Execute only
	}
	p.done = p.name == ""
	p.stop(c)
	c.sendNotices()
	c.out.send(&pgproto3.CommandComplete{CommandTag: []byte(tag)})
	if tag == "DISCARD ALL" || tag == "DEALLOCATE ALL" {
		c.dropStatements()
	}
	if tag == "DISCARD ALL" {
		c.out.charset = c.charset
	}
}
