package engine

import (
	"context"

	"foreshadow/sql/result"
	"foreshadow/sql/session"
)

// outerStatement is a statement, such as EXPLAIN or DECLARE, that has its own columns and processes an inner statement.
type outerStatement struct {
	session.Statement
	fields      []result.Field
	copied      []result.Field // set only for COPY, whose portal has columns although Describe reports none
	formats     []int16        // of the inner statement's result
	sameFormats bool           // use the client's result formats instead
	start       func(context.Context, *outerPortal) (result.Rows, error)
}

func (o *outerStatement) Fields() []result.Field { return o.fields }

func (o *outerStatement) Bind(ctx context.Context, params []session.Param, formats []int16) (session.Portal, error) {
	if !o.sameFormats {
		formats = o.formats
	}
	inner, err := o.Statement.Bind(ctx, params, formats)
	if err != nil {
		return nil, err
	}
	return &outerPortal{Portal: inner, st: o, formats: formats}, nil
}

type outerPortal struct {
	session.Portal
	st       *outerStatement
	formats  []int16 // of the inner portal
	released bool    // a cursor has taken over the inner portal, and closes it
}

func (p *outerPortal) Copy() bool                                    { return p.st.copied != nil }
func (p *outerPortal) Rows(ctx context.Context) (result.Rows, error) { return p.st.start(ctx, p) }

func (p *outerPortal) Fields() []result.Field {
	if p.Copy() {
		return p.st.copied
	}
	return p.st.fields
}

func (p *outerPortal) Close() error {
	if p.released {
		return nil
	}
	return p.Portal.Close()
}
