package engine

import (
	"context"
	"errors"
	"io"
	"slices"

	"foreshadow/pgwire/encode"
	"foreshadow/sql/history"
	"foreshadow/sql/parse"
	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// shadowPortal runs once.
type shadowPortal struct {
	st      *shadowStatement
	params  []session.Param
	formats []int16 // of the result, which only what comes from the mirror needs to know
	place   placer  // nil but for a cursor
}

func (p *shadowPortal) Fields() []result.Field { return p.st.fields }
func (p *shadowPortal) Copy() bool             { return false }
func (p *shadowPortal) Close() error           { return nil }

// Rows checks the privileges, computes the constants, and starts the query on the shadow, or its fallback.
func (p *shadowPortal) Rows(ctx context.Context) (rows result.Rows, err error) {
	err = p.st.s.schema.current(ctx, func() (err error) {
		if err = p.st.anew(ctx); err != nil {
			return parse.Shift(err, p.st.text.Offset)
		}
		rows, err = p.run(ctx, p.translated, p.copied)
		return err
	})
	return rows, err
}

// The two ways to answer a statement. refusal is why DuckDB does not.
type (
	byDuckDB   func(ctx context.Context, k *known) (result.Rows, error)
	byPostgres func(ctx context.Context, k *known, refusal error) (result.Rows, error)
)

// run answers in one of two ways, until a cancel request or statement_timeout ends it.
func (p *shadowPortal) run(ctx context.Context, duckDB byDuckDB, postgres byPostgres) (result.Rows, error) {
	r := begin(ctx)
	defer r.heed(ctx)()
	rows, err := p.start(r, duckDB, postgres)
	if err != nil {
		err = worded(r, err)
		r.stop()
		return nil, parse.Shift(err, p.st.text.Offset)
	}
	return &shadowRows{Rows: rows, running: r, s: p.st.s, ascii: p.asciiOnly(), patience: longestRest}, nil
}

// start waits until fewer statements compute than may. A place is held only while something is computed, never while
// a client reads.
func (p *shadowPortal) start(r *running, duckDB byDuckDB, postgres byPostgres) (result.Rows, error) {
	s := p.st.s
	k, err := p.known(r)
	s.mirror.begun = true
	if err != nil {
		return nil, err
	}
	r.timeout = k.timeout()
	r.limit()
	leave, err := s.e.running.enter(r, s.login.Name)
	if err != nil {
		return nil, err
	}
	defer leave()
	ctx, done := s.source.Shadow.Reading(r)
	defer done()
	return history.Fresh(func() (result.Rows, error) {
		k.received, k.current = s.source.Shadow.Received(), nil
		return p.answer(ctx, k, duckDB, postgres)
	})
}

// answer tries DuckDB, unless that is known to be of no use, and then PostgreSQL.
func (p *shadowPortal) answer(ctx context.Context, k *known, duckDB byDuckDB, postgres byPostgres) (result.Rows, error) {
	refusal := p.st.refusal
	if k.failed != nil {
		refusal = k.failed
		if err := p.fallBackBare(ctx, refusal); err != nil {
			return nil, err
		}
	}
	if refusal == nil {
		rows, err := duckDB(ctx, k)
		if err == nil {
			return rows, nil
		}
		refusal = worded(ctx, err)
		if err := p.turnToFallback(ctx, k, refusal); err != nil {
			return nil, err
		}
	}
	return postgres(ctx, k, refusal)
}

// known asks the mirror and finds the times.
func (p *shadowPortal) known(ctx context.Context) (*known, error) {
	st := p.st
	ask := func() (*known, error) {
		if st.refusal != nil {
			return st.ask(ctx, &st.fallback.fold, p.params)
		}
		return st.ask(ctx, &st.fold, p.params)
	}
	k, err := ask()
	if err == nil && k.moved {
		st.s.mirror.last = nil // what a constant runs, such as the check of a domain, may have changed them
		if err := st.replace(ctx, nil); err != nil {
			return nil, err
		}
		k, err = ask()
	}
	if err != nil {
		return nil, err
	}
	if again, err := st.again(ctx, k.spans); err != nil {
		return nil, err
	} else if again {
		if k, err = ask(); err != nil {
			return nil, err
		}
	}
	if k.moved {
		return nil, errMoved()
	}
	k.rights, err = hide(ctx, st.s.mirror, st.relations)
	return k, err
}

// errMoved refuses a statement whose names stand for other tables than those whose privileges may have been checked.
func errMoved() error {
	return sqlerr.New(sqlerr.ObjectNotInState, "the search path or the role changed while the statement began")
}

// fallBackBare prepares the fallback where its rows are found without constants, which those of functions are not.
func (p *shadowPortal) fallBackBare(ctx context.Context, failed error) error {
	if err := p.st.needFallback(ctx, failed); err != nil {
		return err
	}
	if slices.ContainsFunc(p.st.fallback.parts, func(part copiedPart) bool { return part.Relation == nil }) {
		return failed
	}
	return nil
}

// turnToFallback prepares the fallback for this one run after the translation failed: with other values it may not.
func (p *shadowPortal) turnToFallback(ctx context.Context, k *known, refusal error) error {
	if !fallsBack(refusal) {
		return refusal
	}
	if err := p.st.needFallback(ctx, refusal); err != nil {
		return err
	}
	fresh, err := p.st.ask(ctx, &p.st.fallback.fold, p.params)
	if err != nil {
		return err
	}
	if fresh.moved {
		return errMoved()
	}
	k.fold, k.answer, k.failed = fresh.fold, fresh.answer, fresh.failed
	return nil
}

// filled is the input with the values that the mirror computed.
func (st *shadowStatement) filled(ctx context.Context, k *known) rewrite.Input {
	in := st.input(ctx, k.fold)
	in.Alike = func(zone string) bool {
		if zone == "" {
			zone = k.zone()
		}
		return st.s.alike(ctx, zone)
	}
	in.Values, in.ISODates, in.Plain = slices.Clone(k.answer[len(settings)+st.computed:]), yes(k.answer[2]), k.plain()
	in.Dollars, in.UTC = k.dollars(), isUTC(k.zone())
	return in
}

// translated runs the translation on the shadow up to its first rows: what DuckDB cannot compute shows there, in all
// that sorts or groups.
func (p *shadowPortal) translated(ctx context.Context, k *known) (result.Rows, error) {
	in := p.st.filled(ctx, k)
	var err error
	if in.Formats, err = p.writable(k.usual()); err != nil {
		return nil, err
	}
	for {
		plan, err := p.st.q.Translate(in)
		if err != nil {
			return nil, err
		}
		rows, err := p.begin(ctx, plan, k)
		if err == nil || !plan.Narrow || sqlerr.Code(err) != sqlerr.NumericOutOfRange {
			return rows, err
		}
		in.Wide = true
	}
}

// begin runs a plan up to its first rows.
func (p *shadowPortal) begin(ctx context.Context, plan *rewrite.Plan, k *known) (result.Rows, error) {
	query, err := p.st.query(ctx, plan, p.st.fields, k)
	if err != nil {
		return nil, err
	}
	rows, err := p.st.s.source.Shadow.Query(ctx, query)
	if err != nil {
		return nil, err
	}
	first, err := rows.Next(ctx)
	if err != nil && !errors.Is(err, io.EOF) {
		_ = rows.Close() // the first error counts
		return nil, err
	}
	return &begunRows{Rows: rows, first: first}, nil
}

// writable gives each column's format. It refuses columns that only PostgreSQL writes: in an unknown binary format, or in
// the text of rare settings.
func (p *shadowPortal) writable(usual bool) ([]int16, error) {
	formats, err := encode.Formats(p.formats, len(p.st.fields))
	if err != nil {
		return nil, err
	}
	for i, f := range p.st.fields {
		switch {
		case formats[i] == 1 && !encode.Binary(f):
			return nil, sqlerr.New(sqlerr.FeatureNotSupported, "column \"%s\" of type %d cannot be sent in binary format",
				f.Name, f.TypeOID)
		case formats[i] == 0 && !usual && slices.Contains([]uint32{types.Bytea, types.Float4, types.Float8}, f.TypeOID):
			return nil, sqlerr.New(sqlerr.FeatureNotSupported, "column \"%s\" of type %d is written with "+
				"extra_float_digits = 1 and bytea_output = hex only", f.Name, f.TypeOID)
		}
	}
	return formats, nil
}

// begunRows are rows of which the first batch has been read.
type begunRows struct {
	result.Rows
	first *result.Batch
}

// Leave gives up the rows behind the last batch.
func (r *begunRows) Leave() (ended bool, err error) { return result.Leave(r.Rows) }

// Next gives the next batch; after the last one the rows themselves say that they have ended.
func (r *begunRows) Next(ctx context.Context) (*result.Batch, error) {
	if b := r.first; b != nil {
		r.first = nil
		return b, nil
	}
	return r.Rows.Next(ctx)
}

// query defines the relations of a plan.
func (st *shadowStatement) query(
	ctx context.Context, plan *rewrite.Plan, fields []result.Field, k *known,
) (history.Query, error) {
	if err := granted(ctx, st.s.mirror, st.history, plan.Uses); err != nil {
		return history.Query{}, err
	}
	q := history.Query{Fields: fields, TimeZone: "UTC"}
	// otherwise nothing of the translation hangs on it, and DuckDB may not know it
	if zone := k.zone(); st.s.alike(ctx, zone) {
		q.TimeZone = zone
	}
	definitions, err := (&definer{st.s, k, &q}).define(ctx, plan)
	if err != nil {
		return history.Query{}, err
	}
	q.SQL = plan.SQL(definitions)
	again, err := st.s.source.Shadow.Even(ctx, k.current, k.received)
	if again {
		return q, history.ErrStale
	}
	return q, err
}
