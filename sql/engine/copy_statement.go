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
	query, err := s.copiedQuery(ctx, p, c, m)
	if err != nil {
		return nil, err
	}
	st, oid := &outerStatement{Statement: query}, uint32(types.Text) // the columns' type indicates the format
	if c.Binary {
		st.formats, oid = []int16{1}, types.Bytea
	}
	st.copied = collect(query.Fields(), func(f result.Field) result.Field { return column(f.Name, oid, -1) })
	st.start = func(ctx context.Context, p *outerPortal) (result.Rows, error) { return startCopy(ctx, s.mirror, p, c) }
	return st, nil
}

func (s *querySession) copiedQuery(
	ctx context.Context, p *parsed, c rewrite.CopyOut, m *resolution,
) (session.Statement, error) {
	if c.Relation == nil {
		return s.prepareInner(ctx, p, p.inner())
	}
	columns, err := copyColumns(c, m)
	if err != nil {
		return nil, err
	}
	st, err := s.prepareRouted(ctx, session.Text{SQL: c.SelectOf(columns), Offset: p.text.Offset}, nil, nil)
	return st, withoutPosition(err)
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

func startCopy(ctx context.Context, mirror *backend, p *outerPortal, format rewrite.CopyOut) (result.Rows, error) {
	fields := p.Portal.Fields()
	settings := func() (*encode.Settings, error) {
		status, err := mirror.settings(ctx)
		if err != nil {
			return nil, err
		}
		return encode.ParseSettings(status)
	}

	enc, err := encode.New(fields, p.formats, settings)
	if err != nil {
		return nil, err
	}
	rows, err := p.Portal.Rows(ctx)
	if err != nil {
		return nil, err
	}

	w := &lineWriter{format: format}
	for _, f := range fields {
		w.force = append(w.force, format.ForceAll || slices.Contains(format.Force, f.Name))
		w.names = append(w.names, []byte(f.Name))
	}
	return &copyRows{Rows: rows, enc: enc, w: w}, nil
}

// copyRows returns COPY's payloads in the same messages as PostgreSQL: one per row, and one for a header line or the
// binary trailer. The binary header precedes the first payload in its message.
type copyRows struct {
	result.Rows
	enc    *encode.Encoder
	w      *lineWriter
	count  int64
	begun  bool
	ended  bool
	values []byte // buffer for one encoded row
}

func (r *copyRows) Tag() string { return "COPY " + strconv.FormatInt(r.count, 10) }

func (r *copyRows) Next(ctx context.Context) (*result.Batch, error) {
	if r.ended {
		return nil, io.EOF
	}
	out, err := r.payloads(ctx)
	r.ended = errors.Is(err, io.EOF)
	if err != nil && !r.ended {
		return nil, err
	}
	if r.ended && r.w.format.Binary {
		out = [][]byte{[]byte(binaryTail)}
	}

	switch {
	case r.begun:
	case r.w.format.Header:
		out, r.begun = slices.Insert(out, 0, r.w.head()), true
	case r.w.format.Binary && len(out) > 0:
		out[0], r.begun = append([]byte(binaryHead), out[0]...), true
	}
	if r.ended && len(out) == 0 {
		return nil, io.EOF
	}
	return &result.Batch{Len: len(out), Columns: []result.Column{{Kind: result.Encoded, Bytes: out}}}, nil
}

// payloads converts the next batch.
func (r *copyRows) payloads(ctx context.Context) (out [][]byte, err error) {
	b, err := r.Rows.Next(ctx)
	if err == nil {
		err = r.enc.Batch(b)
	}
	for i := 0; err == nil && i < b.Len; i++ {
		if r.values, err = r.enc.AppendRow(r.values[:0], b, i); err == nil {
			out = append(out, r.w.row(r.values))
			r.count++
		}
	}
	return out, err
}
