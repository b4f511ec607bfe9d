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
	p, err := c.newPortal(ctx, s.session, params, m.ResultFormatCodes)
	if err != nil {
		return err
	}

	// A named portal that returns rows is also a cursor of the session.
	if cursors, ok := c.sess.(session.Cursors); ok && m.DestinationPortal != "" && p.fields != nil && !p.copies() {
		if err := cursors.Open(ctx, m.DestinationPortal, p.session); err != nil {
			p.close(c)
			return err
		}
		p.name = m.DestinationPortal
	}
	s.refs++
	p.statement = s
	c.portals[m.DestinationPortal] = p
	c.out.send(&pgproto3.BindComplete{})
	return nil
}

// newPortal binds a statement, which is nil for an empty query.
func (c *client) newPortal(
	ctx context.Context, st session.Statement, params []session.Param, formats []int16,
) (p *portal, err error) {
	p = new(portal)
	if st == nil {
		return p, nil
	}
	if p.session, err = st.Bind(ctx, params, formats); err != nil {
		return nil, err
	}
	if p.fields = p.session.Fields(); p.fields != nil {
		if p.formats, err = encode.Formats(formats, len(p.fields)); err != nil {
			p.close(c)
		}
	}
	return p, err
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
