package pgwire

import (
	"context"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/sql/sqlerr"
)

func (c *client) parse(ctx context.Context, body []byte) error {
	var m pgproto3.Parse
	if err := m.Decode(body); err != nil {
		return malformed("Parse")
	}
	if m.Name == "" {
		c.dropStatement("")
	} else if s, err := c.useStatement(ctx, m.Name); err == nil {
		s.release(c)
		return sqlerr.New("42P05", "prepared statement %q already exists", m.Name)
	}

	c.trace = traceOf(m.Query)
	texts, err := c.split(ctx, m.Query)
	if err != nil {
		return err
	}
	if len(texts) > 1 {
		return sqlerr.New(sqlerr.SyntaxError, "cannot insert multiple commands into a prepared statement")
	}

	s := &statement{refs: 1, trace: c.trace}
	if len(texts) == 1 {
		s.recode = c.recodes(&texts[0])
		if s.session, err = c.prepare(ctx, texts[0], m.ParameterOIDs); err != nil {
			return err
		}
		c.sendNotices()
	}
	c.statements[m.Name] = s
	c.out.send(&pgproto3.ParseComplete{})
	return nil
}
