package pgwire

import (
	"bytes"
	"context"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/pgwire/encode"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

func (c *client) bind(ctx context.Context, body []byte) error {
	var m pgproto3.Bind
	if err := m.Decode(bytes.Clone(body)); err != nil { // the values outlive the message
		return malformed("Bind")
	}
	s, err := c.useStatement(ctx, m.PreparedStatement)
	if err != nil {
		return err
	}
	defer s.release(c)
	params, err := bindParams(&m, len(s.params()))
	if err == nil {
		err = c.decodeParams(params, s.params())
	}
	if err != nil {
		return err
	}
	// For a portal that is also a cursor, the session checks the name when it opens the cursor.
	if old, taken := c.portals[m.DestinationPortal]; taken && m.DestinationPortal != "" && old.name == "" {
		return sqlerr.New("42P03", "cursor %q already exists", m.DestinationPortal)
	}
	c.dropPortal(m.DestinationPortal)
	p := &portal{}
	if s.session != nil {
		if p.session, err = s.session.Bind(ctx, params, m.ResultFormatCodes); err != nil {
			return err
		}
		if p.fields = p.session.Fields(); p.fields != nil {
			p.formats, err = encode.Formats(m.ResultFormatCodes, len(p.fields))
		}
	}
	if err == nil {
		err = c.openCursor(ctx, p, m.DestinationPortal)
	}
	if err != nil {
		p.close(c)
		return err
	}
	s.refs++
	p.statement = s
	c.portals[m.DestinationPortal] = p
	c.out.send(&pgproto3.BindComplete{})
	return nil
}

// openCursor registers a portal that returns rows as a cursor of the session.
func (c *client) openCursor(ctx context.Context, p *portal, name string) error {
	cursors, ok := c.sess.(session.Cursors)
	if !ok || name == "" || p.fields == nil || p.copies() {
		return nil
	}
	if err := cursors.Open(ctx, name, p.session); err != nil {
		return err
	}
	p.name = name
	return nil
}

func bindParams(m *pgproto3.Bind, want int) ([]session.Param, error) {
	formats, n := m.ParameterFormatCodes, len(m.Parameters)
	if len(formats) > 1 && len(formats) != n {
		return nil, sqlerr.New(sqlerr.ProtocolViolation, "bind message has %d parameter formats but %d parameters",
			len(formats), n)
	}
	if n != want {
		return nil, sqlerr.New(sqlerr.ProtocolViolation,
			"bind message supplies %d parameters, but prepared statement %q requires %d", n, m.PreparedStatement, want)
	}
	formats, err := encode.Formats(formats, n)
	params := make([]session.Param, len(formats))
	for i, format := range formats {
		params[i] = session.Param{Format: format, Value: m.Parameters[i]}
	}
	return params, err
}
