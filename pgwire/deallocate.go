package pgwire

import (
	"cmp"
	"context"
	"io"
	"regexp"
	"strings"

	"foreshadow/sql/result"
	"foreshadow/sql/session"
)

// deallocation matches DEALLOCATE of one name. As in PostgreSQL, it must also close statements created by a Parse
// message, which this package tracks; psycopg 3 relies on that.
var deallocation = regexp.MustCompile(`(?i)^DEALLOCATE\s+(?:PREPARE\s+)?(?:"((?:[^"]|"")+)"|([a-z_][a-z0-9_$]*))$`)

// prepare passes a statement to the session, unless it deallocates a statement created by a Parse message.
func (c *client) prepare(ctx context.Context, t session.Text, oids []uint32) (session.Statement, error) {
	if m := deallocation.FindStringSubmatch(strings.TrimSpace(t.SQL)); m != nil && c.sess.TxStatus() != 'E' {
		name := cmp.Or(strings.ReplaceAll(m[1], `""`, `"`), strings.ToLower(m[2]))
		if _, known := c.statements[name]; known {
			return &deallocate{c, name}, nil
		}
	}
	return c.sess.Prepare(ctx, t, oids)
}

// deallocate implements such a DEALLOCATE as a statement, a portal and an empty result.
type deallocate struct {
	c    *client
	name string
}

func (d *deallocate) Params() []uint32       { return nil }
func (d *deallocate) Fields() []result.Field { return nil }
func (d *deallocate) Copy() bool             { return false }
func (d *deallocate) Tag() string            { return "DEALLOCATE" }
func (d *deallocate) Close() error           { return nil }

func (d *deallocate) Bind(context.Context, []session.Param, []int16) (session.Portal, error) {
	return d, nil
}
func (d *deallocate) Next(context.Context) (*result.Batch, error) { return nil, io.EOF }

func (d *deallocate) Rows(context.Context) (result.Rows, error) {
	if d.c.sess.TxStatus() == 'E' {
		return nil, errAborted
	}
	if _, known := d.c.statements[d.name]; !known {
		return nil, unprepared(d.name)
	}
	d.c.dropStatement(d.name)
	return d, nil
}
