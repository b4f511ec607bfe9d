package engine

import (
	"context"
	"errors"
	"io"
	"slices"
	"strconv"

	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// fetchStatement is a FETCH or MOVE. As in PostgreSQL, the cursor name is resolved at bind time.
type fetchStatement struct {
	session.Statement // on the mirror; nil for a shadow cursor
	s                 *querySession
	p                 *parsed
	fetch             rewrite.Fetch
	binary            bool
	fields            []result.Field
}

func (s *querySession) prepareFetch(ctx context.Context, p *parsed, f rewrite.Fetch) (session.Statement, error) {
	st := &fetchStatement{s: s, p: p, fetch: f}
	c, err := s.names.cursor(ctx, f.Cursor)
	if err != nil {
		return nil, err
	}
	if c != nil {
		st.binary = c.binary
		if !f.Move {
			st.fields = c.fields
		}
		return st, nil
	}

	if st.Statement, err = s.prepareChecked(ctx, p); err != nil {
		return nil, err
	}
	if st.fields = st.Statement.Fields(); st.fields != nil {
		binary, err := s.mirror.value(ctx, "SELECT is_binary FROM pg_catalog.pg_cursor() WHERE name = $1", f.Cursor)
		if err != nil {
			return nil, err
		}
		st.binary = isTrue(binary)
	}
	return st, nil
}

func (f *fetchStatement) Params() []uint32       { return nil }
func (f *fetchStatement) Fields() []result.Field { return f.fields }

// Binary reports whether a simple query returns the rows in binary.
func (f *fetchStatement) Binary() bool { return f.binary }

func (f *fetchStatement) Close() error {
	if f.Statement == nil {
		return nil
	}
	return f.Statement.Close()
}

func (f *fetchStatement) Bind(ctx context.Context, params []session.Param, formats []int16) (session.Portal, error) {
	if f.s.mirror.TxStatus() == 'E' {
		return nil, errAborted
	}
	c, err := f.s.names.startedCursor(ctx, f.fetch.Cursor)
	if err != nil {
		return nil, err
	}
	if c != nil {
		return &fetchPortal{f.s.mirror, c, f.fetch, f.binary || slices.Contains(formats, 1)}, nil
	}
	if f.Statement == nil {
		if f.Statement, err = f.s.prepareChecked(ctx, f.p); err != nil {
			return nil, err
		}
	}
	return f.Statement.Bind(ctx, params, formats)
}

// fetchPortal is a FETCH or MOVE on a shadow cursor.
type fetchPortal struct {
	mirror *backend
	c      *cursor
	fetch  rewrite.Fetch
	binary bool
}

func (p *fetchPortal) Copy() bool   { return false }
func (p *fetchPortal) Close() error { return nil }

func (p *fetchPortal) Fields() []result.Field {
	if p.fetch.Move {
		return nil
	}
	return p.c.fields
}

func (p *fetchPortal) Rows(ctx context.Context) (result.Rows, error) {
	c := p.c
	switch {
	case p.mirror.TxStatus() == 'E':
		return nil, errAborted
	case c.closed:
		return nil, errClosed(c.name)
	case c.failed || c.busy != nil && !c.abandoned: // or already being read
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "portal \"%s\" cannot be run", c.name)
	}
	rows, err := p.start(ctx)
	if err != nil {
		return nil, c.fail(err)
	}
	return rows, nil
}

func errClosed(cursor string) error {
	return sqlerr.New(sqlerr.InvalidCursorName, "cursor \"%s\" does not exist", cursor)
}

// start executes a MOVE, or positions the cursor for a FETCH.
func (p *fetchPortal) start(ctx context.Context) (result.Rows, error) {
	c := p.c
	if c.busy != nil { // skip the unread rows of an abandoned FETCH
		if _, err := c.busy.run(ctx); err != nil {
			return nil, err
		}
	}
	if p.fetch.Move {
		n, err := c.moved(ctx, p.fetch)
		result.Pause(c.rows)
		return &memoryRows{tag: "MOVE " + strconv.FormatInt(n, 10)}, err
	}
	sc, err := c.seek(ctx, p.fetch)
	if err != nil {
		return nil, err
	}
	c.busy = sc
	return &fetchRows{scan: sc, binary: p.binary}, nil
}

// fetchRows are the rows of one FETCH. The cursor advances over all of them, even if they are not read.
type fetchRows struct {
	*scan
	binary bool
	ended  bool
}

func (r *fetchRows) Fields() []result.Field { return r.c.fields }
func (r *fetchRows) Tag() string            { return "FETCH " + strconv.FormatInt(r.done, 10) }
func (r *fetchRows) Pause()                 { result.Pause(r.c.rows) }

func (r *fetchRows) Next(ctx context.Context) (*result.Batch, error) {
	switch {
	case r.ended:
		return nil, io.EOF
	case r.c.closed:
		return nil, errClosed(r.c.name)
	}

	b, err := r.batch(ctx)
	if errors.Is(err, io.EOF) {
		r.ended = true
		r.finish()
		r.Pause()
		return nil, io.EOF
	}

	encoded := func(c result.Column) bool { return c.Kind == result.Encoded }
	if err == nil && r.binary && slices.ContainsFunc(b.Columns, encoded) {
		err = sqlerr.New(sqlerr.FeatureNotSupported, "rows of cursor \"%s\" are available as text only", r.c.name)
	}
	if err != nil {
		r.ended = true
		return nil, r.c.fail(err)
	}
	return b, nil
}

// Close defers skipping the unread rows to the next FETCH, because the client may have disconnected.
func (r *fetchRows) Close() error {
	if !r.ended {
		r.ended, r.c.abandoned = true, true
		r.Pause()
	}
	return nil
}
