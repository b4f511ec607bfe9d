package engine

import (
	"context"
	"errors"
	"io"
	"slices"
	"strconv"

	"foreshadow/pgwire/encode"
	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// prepareCopy prepares COPY ... TO STDOUT of shadow relations as a SELECT.
func (s *querySession) prepareCopy(
	ctx context.Context, p *parsed, c rewrite.CopyOut, m *resolution,
) (session.Statement, error) {
	if c.Relation == nil {
		st, err := s.prepareInner(ctx, p, p.inner())
		if err != nil {
			return nil, err
		}
		return &copyStatement{st, s.mirror, c}, nil
	}
	columns, err := copyColumns(c, m)
	if err != nil {
		return nil, err
	}
	st, err := s.prepareRouted(ctx, session.Text{SQL: c.SelectOf(columns), Offset: p.text.Offset}, nil, nil)
	if err != nil {
		return nil, withoutPosition(err)
	}
	return &copyStatement{st, s.mirror, c}, nil
}

// copyColumns returns the columns that COPY of a table writes: those named, or all except generated ones.
func copyColumns(c rewrite.CopyOut, m *resolution) ([]string, error) {
	n := m.relations[c.Relation.Key()]
	if rel := m.past.relations[c.Relation.Location]; rel != nil { // the table at the session's foreshadow.as_of
		n = &resolvedRelation{Relation: rel, kind: n.kind}
	}
	switch {
	case n.Relation == nil || n.system:
		return nil, sqlerr.New(sqlerr.UndefinedTable, "relation \"%s\" does not exist", c.Relation.Name)
	case n.kind == "v" || n.kind == "p":
		what := map[string]string{"v": "view", "p": "partitioned table"}[n.kind]
		return nil, sqlerr.New(sqlerr.WrongObjectType, "cannot copy from %s \"%s\"", what, n.Name).
			WithHint("Try the COPY (SELECT ...) TO variant.")
	case len(c.Columns) > 0:
		return c.Columns, checkCopyColumns(n, c.Columns)
	}
	var out []string
	for _, col := range n.Columns {
		if !col.Generated {
			out = append(out, col.Name)
		}
	}
	return out, nil
}

// checkCopyColumns validates COPY's column list with PostgreSQL's messages, which differ from those of SELECT.
func checkCopyColumns(n *resolvedRelation, columns []string) error {
	for i, name := range columns {
		at := slices.IndexFunc(n.Columns, func(c rewrite.Column) bool { return c.Name == name })
		switch {
		case at < 0:
			return sqlerr.New(sqlerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, n.Name)
		case n.Columns[at].Generated:
			return sqlerr.New(sqlerr.InvalidColumnReference, "column \"%s\" is a generated column", name).
				WithDetail("Generated columns cannot be used in COPY.")
		case slices.Contains(columns[:i], name):
			return sqlerr.New(sqlerr.DuplicateColumn, "column \"%s\" specified more than once", name)
		}
	}
	return nil
}

type copyStatement struct {
	session.Statement
	mirror *backend
	format rewrite.CopyOut
}

// Fields returns nil, because Describe reports no columns for COPY.
func (c *copyStatement) Fields() []result.Field { return nil }

func (c *copyStatement) Bind(ctx context.Context, params []session.Param, _ []int16) (session.Portal, error) {
	p, err := c.Statement.Bind(ctx, params, c.formats())
	if err != nil {
		return nil, err
	}
	return &copyPortal{Portal: p, st: c}, nil
}

func (c *copyStatement) formats() []int16 {
	if c.format.Binary {
		return []int16{1}
	}
	return nil
}

type copyPortal struct {
	session.Portal
	st *copyStatement
}

func (p *copyPortal) Copy() bool { return true }

// Fields returns one field per copied column. Its type indicates the format.
func (p *copyPortal) Fields() []result.Field {
	oid := uint32(types.Text)
	if p.st.format.Binary {
		oid = types.Bytea
	}
	out := make([]result.Field, len(p.Portal.Fields()))
	for i, f := range p.Portal.Fields() {
		out[i] = column(f.Name, oid, -1)
	}
	return out
}

func (p *copyPortal) Rows(ctx context.Context) (result.Rows, error) {
	fields := p.Portal.Fields()
	settings := func() (*encode.Settings, error) {
		status, err := p.st.mirror.settings(ctx)
		if err != nil {
			return nil, err
		}
		return encode.ParseSettings(status)
	}
	enc, err := encode.New(fields, p.st.formats(), settings)
	if err != nil {
		return nil, err
	}
	rows, err := p.Portal.Rows(ctx)
	if err != nil {
		return nil, err
	}
	if p.st.format.Binary {
		return &copyRows{Rows: rows, enc: enc, w: &binaryWriter{binaryHead}}, nil
	}
	w := &lineWriter{format: p.st.format}
	for _, f := range fields {
		w.force = append(w.force, p.st.format.ForceAll || p.st.format.Force[f.Name])
		w.names = append(w.names, []byte(f.Name))
	}
	return &copyRows{Rows: rows, enc: enc, w: w}, nil
}

// copyWriter produces COPY payloads: one per row, and an optional header and trailer.
type copyWriter interface {
	head() []byte
	row(message []byte) []byte
	tail() []byte
}

type copyRows struct {
	result.Rows
	enc    *encode.Encoder
	w      copyWriter
	count  int64
	begun  bool
	ended  bool
	values []byte // buffer for one encoded row
}

func (r *copyRows) Tag() string { return "COPY " + strconv.FormatInt(r.count, 10) }

func (r *copyRows) Next(ctx context.Context) (*result.Batch, error) {
	var out [][]byte
	add := func(payload []byte) {
		if payload != nil {
			out = append(out, payload)
		}
	}
	if r.ended {
		return nil, io.EOF
	}
	if !r.begun {
		r.begun = true
		add(r.w.head())
	}
	b, err := r.Rows.Next(ctx)
	if errors.Is(err, io.EOF) {
		r.ended = true
		if add(r.w.tail()); len(out) > 0 {
			return payloads(out), nil
		}
	}
	if err != nil {
		return nil, err
	}
	if err := r.enc.Batch(b); err != nil {
		return nil, err
	}
	for i := range b.Len {
		if r.values, err = r.enc.AppendRow(r.values[:0], b, i); err != nil {
			return nil, err
		}
		add(r.w.row(r.values))
		r.count++
	}
	return payloads(out), nil
}

func payloads(p [][]byte) *result.Batch {
	return &result.Batch{Len: len(p), Columns: []result.Column{{Kind: result.Encoded, Bytes: p}}}
}
