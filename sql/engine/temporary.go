package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"foreshadow/sql/parse"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// Temporary tables live on the mirror, so PostgreSQL determines their names, visibility and lifetime. The engine only
// feeds shadow rows into them.

// prepareTemporary prepares a statement that writes only temporary tables. filled means that its rows come from
// captured tables.
func (s *querySession) prepareTemporary(ctx context.Context, p *parsed, filled bool) (session.Statement, error) {
	if err := checkFunctions(ctx, s.mirror, p.q.Functions(), "", nil); err != nil {
		return nil, err
	}
	s.mirror.temporary = true
	c, _ := p.q.Change()
	if query, err := s.names.statement(ctx, c.Executes); err != nil {
		return nil, err
	} else if query != nil {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported,
			"CREATE TABLE AS EXECUTE of a query over captured tables is not supported").
			WithHint("Write the query itself instead of EXECUTE.")
	}

	whole, err := s.prepareMirror(ctx, session.Text{SQL: p.plain.SQL, Offset: p.text.Offset}, p.oids)
	if err != nil {
		return nil, err
	}
	whole.writes, whole.alone, whole.grows = !c.Alone, c.Alone, !c.Alone && !c.Frees
	if !filled {
		return whole, nil
	}

	st, err := s.fromShadow(ctx, p, whole, c)
	if err != nil {
		_ = whole.Close() // the first error takes precedence
	}
	return st, err
}

func (s *querySession) fromShadow(
	ctx context.Context, p *parsed, whole *mirrorStatement, c rewrite.Change,
) (session.Statement, error) {
	if c.Rows == nil || whole.fields != nil {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported,
			"changing a temporary table by rows of captured tables is not supported").
			WithHint("INSERT the rows into a temporary table first, without RETURNING.")
	}
	query, err := s.prepareRouted(ctx, session.Text{SQL: c.Query(p.text.SQL), Offset: p.text.Offset,
		Parsed: &parse.Plain{SQL: c.Query(p.plain.SQL), Meant: c.Query(p.plain.Meant), Tree: p.q.RowsOf(),
			Periods: p.plain.Periods}}, whole.params, nil)
	if err != nil {
		return nil, err
	}
	shadow, ok := query.(*shadowStatement)
	if !ok { // the query reads only catalog views
		return whole, query.Close()
	}
	return &filling{mirrorStatement: whole, query: shadow, change: c}, nil
}

// areTemporary reports whether no name refers to a permanent relation. PostgreSQL reports unknown names later.
func areTemporary(ctx context.Context, mirror *backend, names []rewrite.RelationName) (bool, error) {
	keys := collect(names, rewrite.RelationName.Key)
	found, err := mirror.Query(ctx, `SELECT 1 FROM pg_catalog.unnest($1::text[]) n
		JOIN pg_catalog.pg_class c ON c.oid = pg_catalog.to_regclass(n) WHERE c.relpersistence <> 't'`, quote.Array(keys))
	return err == nil && len(found) == 0, err
}

// prepareBegin makes a transaction block writable for temporary tables; the engine enforces read-only access itself. A
// BEGIN that follows other statements of an implicit transaction is left unchanged, because it continues that
// transaction.
func (s *querySession) prepareBegin(ctx context.Context, t session.Text, sql string) (session.Statement, error) {
	begin, err := s.prepareMirror(ctx, session.Text{SQL: sql, Offset: t.Offset}, nil)
	if err != nil {
		return nil, err
	}
	begin.alone, begin.begin, begin.block = true, t.SQL, sql
	return begin, nil
}

// filling inserts the rows of a shadow query into a temporary table. The mirror has analyzed the whole statement.
type filling struct {
	*mirrorStatement
	query  *shadowStatement
	change rewrite.Change
}

func (f *filling) Close() error { return errors.Join(f.query.Close(), f.mirrorStatement.Close()) }

// Bind binds the query with the formats of the arrays that carry its rows.
func (f *filling) Bind(ctx context.Context, params []session.Param, _ []int16) (session.Portal, error) {
	p, err := f.query.Bind(ctx, params, elementFormats(f.query.fields))
	if err != nil {
		return nil, err
	}
	return &fillingPortal{Portal: p, f: f, params: params}, nil
}

type fillingPortal struct {
	session.Portal
	f      *filling
	params []session.Param
}

func (p *fillingPortal) Fields() []result.Field { return nil }

// Rows creates the table if necessary, and fills it.
func (p *fillingPortal) Rows(ctx context.Context) (result.Rows, error) {
	mirror := p.f.s.mirror
	if mirror.TxStatus() == 'E' {
		return nil, errAborted
	}
	out := &memoryRows{}
	err := mirror.writable(ctx)
	if err == nil {
		mirror.begun = true
		err = mirror.bounded(ctx, int64(p.f.s.e.o.MaxTemporary), func(ctx context.Context) (err error) {
			out.tag, err = p.fill(ctx)
			return err
		})
	}
	if err != nil {
		return nil, parse.Shift(err, p.f.offset)
	}
	return out, nil
}

// fill returns the command tag.
func (p *fillingPortal) fill(ctx context.Context) (string, error) {
	f, mirror, c := p.f, p.f.s.mirror, p.f.change
	// The transaction may use a newer schema than the query was prepared with, and the table is created from that schema.
	if err := f.query.revalidate(ctx); err != nil {
		return "", err
	}

	word := "INSERT 0 "
	if c.Makes {
		word = "SELECT "
		if c.IfNotExists {
			const exists = "SELECT 1 WHERE pg_catalog.to_regclass('pg_temp.' || $1) IS NOT NULL"
			if found, err := mirror.Query(ctx, exists, c.Rows.Key()); err != nil || len(found) > 0 {
				return "CREATE TABLE AS", errors.Join(err, p.execute(ctx, f.name))
			}
		}
		values, formats := split(p.params)
		create := c.Head + " " + f.query.analyzed + "\nWITH NO DATA"
		if err := mirror.runOnce(ctx, create, f.query.params, values, formats); err != nil || c.NoData {
			return "CREATE TABLE AS", err
		}
	}

	name, err := p.insert(ctx)
	if err != nil {
		return "", withoutPosition(err)
	}
	defer mirror.Deallocate(name)

	rows, err := p.Portal.Rows(ctx)
	if err != nil {
		return "", err
	}
	defer rows.Close()

	some := &limitedRows{Rows: rows}
	for !some.ended {
		some.left = batchesPerInsert
		room := f.s.e.o.MaxCopied
		arrays, err := readArrays(ctx, some, f.query.fields, &room, f.s)
		if err == nil {
			err = p.execute(ctx, name, arrays...)
		}
		if err != nil {
			return "", err
		}
	}
	return word + strconv.Itoa(some.count), nil
}

func (p *fillingPortal) insert(ctx context.Context) (name string, err error) {
	query, mirror, c := p.f.query, p.f.s.mirror, p.f.change
	typ, mod := collect(query.fields, typeOf), collect(query.fields, func(f result.Field) int32 { return f.TypMod })
	oids := slices.Concat(query.params, collect(typ, arrayType))
	casts, err := mirror.Query(ctx, temporarySQL, c.Rows.Key(), quote.Array(typ), quote.Array(mod), quote.Array(c.Columns))
	if err != nil {
		return "", err
	}
	items := make([]string, len(query.fields))
	for i := range items {
		items[i] = fmt.Sprintf("u.c%d::%s", i, text(casts[i][0]))
	}
	head, tail := c.Head, c.Tail
	if c.Makes {
		head, tail = "INSERT INTO "+c.Rows.Key(), ""
	}
	name, _, _, err = mirror.Prepare(ctx, head+" "+fromArrays(items, len(query.params))+" "+tail, oids)
	return name, err
}

func (p *fillingPortal) execute(ctx context.Context, name string, arrays ...[]byte) error {
	values, formats := split(p.params, arrays...)
	return p.f.s.mirror.runPrepared(ctx, name, values, formats)
}

// batchesPerInsert is the number of batches per INSERT, which bounds the agent's memory use.
const batchesPerInsert = 16

// limitedRows reads a limited number of batches.
type limitedRows struct {
	result.Rows
	left, count int
	ended       bool
}

// Next returns io.EOF at the limit. r.ended marks the real end.
func (r *limitedRows) Next(ctx context.Context) (*result.Batch, error) {
	if r.left == 0 {
		return nil, io.EOF
	}
	r.left--
	b, err := r.Rows.Next(ctx)
	if err == nil {
		r.count += b.Len
	}
	r.ended = r.ended || errors.Is(err, io.EOF)
	return b, err
}
