package pgwire

import (
	"context"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// describe serves a Describe message without executing anything.
func (c *client) describe(ctx context.Context, body []byte) error {
	var m pgproto3.Describe
	if err := m.Decode(body); err != nil {
		return malformed("Describe")
	}

	var fields []result.Field
	var formats []int16
	switch m.ObjectType {
	case 'S':
		s, err := c.useStatement(ctx, m.Name)
		if err != nil {
			return err
		}
		defer s.release(c)
		c.out.send(&pgproto3.ParameterDescription{ParameterOIDs: s.params()})
		if s.session != nil {
			fields = s.session.Fields()
		}
	case 'P':
		p, err := c.findPortal(ctx, m.Name)
		if err != nil {
			return err
		}
		if !p.copies() {
			fields, formats = p.fields, p.formats
		}
	default:
		return sqlerr.New(sqlerr.ProtocolViolation, "invalid DESCRIBE message subtype %d", m.ObjectType)
	}

	if fields == nil {
		c.out.send(&pgproto3.NoData{})
	} else {
		c.out.send(rowDescription(fields, formats))
	}
	return nil
}

// rowDescription describes the columns. If formats is nil, all are text.
func rowDescription(fields []result.Field, formats []int16) *pgproto3.RowDescription {
	d := &pgproto3.RowDescription{Fields: make([]pgproto3.FieldDescription, len(fields))}
	for i, f := range fields {
		d.Fields[i] = pgproto3.FieldDescription{
			Name: []byte(clean(f.Name)), TableOID: f.TableOID, TableAttributeNumber: f.AttNum,
			DataTypeOID: f.TypeOID, DataTypeSize: f.TypeSize, TypeModifier: f.TypMod,
		}
		if formats != nil {
			d.Fields[i].Format = formats[i]
		}
	}
	return d
}
