package engine

import (
	"context"
	"regexp"

	"foreshadow/sql/parse"
	"foreshadow/sql/result"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// mirrorStatement is a statement that the mirror executes unchanged.
type mirrorStatement struct {
	s      *querySession
	name   string
	offset int
	params []uint32
	fields []result.Field
	check  func(context.Context) error // validates a new value of a foreshadow setting
	bare   bool                        // uses no relation or function, even indirectly
	writes bool                        // writes a temporary table
	grows  bool                        // may enlarge a temporary table
	local  bool                        // its effect ends with the transaction
	alone  bool                        // needs its own transaction, outside a block
	begin  string                      // the client's text, if it begins a block that may create temporary tables
	block  string                      // the command that begins the block
}

func (s *querySession) prepareMirror(ctx context.Context, t session.Text, oids []uint32) (*mirrorStatement, error) {
	name, params, fields, err := s.mirror.Prepare(ctx, t.SQL, oids)
	if err != nil {
		return nil, err
	}
	return &mirrorStatement{s: s, name: name, offset: t.Offset, params: params, fields: fields}, nil
}

func (m *mirrorStatement) Params() []uint32       { return m.params }
func (m *mirrorStatement) Fields() []result.Field { return m.fields }

func (m *mirrorStatement) Close() error {
	m.s.mirror.Deallocate(m.name)
	return nil
}

// Bind stores the values. The mirror binds them in Rows.
func (m *mirrorStatement) Bind(_ context.Context, params []session.Param, formats []int16) (session.Portal, error) {
	return &mirrorPortal{st: m, params: params, formats: formats}, nil
}

type mirrorPortal struct {
	st      *mirrorStatement
	params  []session.Param
	formats []int16
	copied  []result.Field // the columns of a started COPY, otherwise nil
}

func (p *mirrorPortal) Copy() bool { return p.copied != nil }

func (p *mirrorPortal) Fields() []result.Field {
	if p.copied != nil {
		return p.copied
	}
	return p.st.fields
}
func (p *mirrorPortal) Close() error { return nil }

func (p *mirrorPortal) open(ctx context.Context, name string) error {
	if err := p.begin(ctx); err != nil {
		return err
	}
	values, formats := split(p.params)
	return parse.Shift(p.st.s.mirror.Open(ctx, name, p.st.name, values, formats, p.formats), p.st.offset)
}

// begin validates a new setting value and prepares the transaction for the statement.
func (p *mirrorPortal) begin(ctx context.Context) (err error) {
	st, mirror := p.st, p.st.s.mirror
	if st.check != nil && mirror.TxStatus() != 'E' {
		if err := st.check(ctx); err != nil {
			return err
		}
	}
	switch {
	case st.alone && mirror.TxStatus() == 'I':
		err = mirror.Sync(ctx) // end the engine's own queries
	case st.writes:
		err = mirror.writable(ctx)
	}
	mirror.begun, mirror.local = true, mirror.local || st.local && mirror.TxStatus() == 'I'
	return err
}

func (p *mirrorPortal) Rows(ctx context.Context) (result.Rows, error) {
	return retryOnStaleSchema(ctx, p.st.s.schema, func() (result.Rows, error) { return p.run(ctx) })
}

func (p *mirrorPortal) run(ctx context.Context) (rows result.Rows, err error) {
	st, mirror := p.st, p.st.s.mirror
	if st.begin != "" && !mirror.atTransactionStart() {
		return &memoryRows{tag: "BEGIN"}, mirror.run(ctx, st.begin)
	}
	if err := p.begin(ctx); err != nil {
		return nil, err
	}

	ran := mirror.ran
	values, formats := split(p.params)
	execute := func(ctx context.Context) (err error) {
		rows, err = mirror.Execute(ctx, st.name, values, formats, p.formats)
		return err
	}

	if st.grows {
		err = mirror.bounded(ctx, int64(st.s.e.o.MaxTemporary), execute)
	} else {
		err = execute(ctx)
	}
	if err != nil {
		if rows != nil {
			_ = rows.Close() // the statement has run and will be rolled back
		}
		return nil, parse.Shift(withUnnamedPortal(err), st.offset)
	}

	mirror.block = st.block
	tag := rows.Tag()
	begins := tag == "BEGIN" || tag == "START TRANSACTION"
	mirror.ran = ran || !begins // BEGIN changes no setting
	mirror.implicit = mirror.implicit && !begins && mirror.TxStatus() != 'I'
	if c, ok := rows.(interface{ Copy() bool }); ok && c.Copy() {
		p.copied = rows.Fields()
	}
	if st.bare {
		return rows, nil
	}
	return &checkedRows{Rows: rows, mirror: mirror, copying: p.copied != nil}, nil
}

// portals matches the agent's internal portal names at the start of an error context.
var portals = regexp.MustCompile(`^portal "foreshadow_[a-z]+\d+"`)

// withUnnamedPortal rewrites a parameter error's context to name the unnamed portal, which the client used.
func withUnnamedPortal(err error) error {
	e := *sqlerr.From(err)
	e.Where = portals.ReplaceAllString(e.Where, "unnamed portal")
	return &e
}

// split separates parameter values from their formats, and appends binary arrays.
func split(params []session.Param, arrays ...[]byte) (values [][]byte, formats []int16) {
	for _, p := range params {
		values, formats = append(values, p.Value), append(formats, p.Format)
	}
	for _, a := range arrays {
		values, formats = append(values, a), append(formats, 1)
	}
	return values, formats
}
