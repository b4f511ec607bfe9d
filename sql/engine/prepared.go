package engine

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"foreshadow/sql/parse"
	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// prepared is a query over the shadow that a client has prepared by SQL. Its stand-in on the mirror gives its
// parameters back, so that PostgreSQL itself reads the arguments of EXECUTE.
type prepared struct {
	text  string // of its stand-in; "" for one of a Parse message, which has none
	query session.Statement
}

// prepareStatement is PREPARE of a query at a place in it. As in PostgreSQL all of it happens when it runs.
func prepareStatement(p rewrite.Prepared, query session.Text, place int) handler {
	return handler{run: func(ctx context.Context, s *querySession, original string) (outcome, error) {
		out := outcome{tag: "PREPARE"}
		for name := range s.names.statements { // forgets those that were deallocated
			if _, err := s.names.statement(ctx, name); err != nil {
				return out, err
			}
		}
		var oids []uint32
		if len(p.Types) > 0 {
			fields, err := s.mirror.fieldsOf(ctx, "SELECT "+strings.Join(p.Types, ", "), nil)
			if err != nil {
				return out, err
			}
			for _, f := range fields {
				oids = append(oids, f.TypeOID)
			}
		}
		st, err := s.prepareRouted(ctx, query, oids, nil)
		if err != nil {
			return out, parse.Shift(err, place)
		}
		text, err := s.names.echo(ctx, p.Name, original, st.Params())
		if err == nil {
			err = s.mirror.run(ctx, text)
		}
		if err != nil {
			_ = st.Close() // the first error counts
			return out, err
		}
		s.names.statements[p.Name] = &prepared{text: text, query: st}
		return out, nil
	}}
}

// echo is a stand-in that gives its parameters back.
func (n *names) echo(ctx context.Context, name, original string, params []uint32) (string, error) {
	types, err := n.typeNames(ctx, params)
	if err != nil {
		return "", err
	}
	items := make([]string, len(params))
	for i := range items {
		items[i] = "$" + strconv.Itoa(i+1)
	}
	head := "PREPARE " + quoteIdent(name)
	if len(types) > 0 {
		head += " (" + strings.Join(types, ", ") + ")"
	}
	return n.standIn(head+" AS SELECT "+strings.Join(items, ", "), original), nil
}

// typeNames are types as SQL writes them, without a length: character(1) is all that character means.
func (n *names) typeNames(ctx context.Context, oids []uint32) ([]string, error) {
	out := make([]string, len(oids))
	for i, oid := range oids {
		found, err := n.mirror.Query(ctx, "SELECT pg_catalog.format_type($1::pg_catalog.oid, -1)", fmt.Sprint(oid))
		if err != nil {
			return nil, err
		}
		out[i] = text(found[0][0])
	}
	return out, nil
}

// OnExecute keeps how to find the statements of Parse messages.
func (n *names) OnExecute(parsed func(name string) session.Statement) { n.sent = parsed }

// prepare notes a PREPARE, and refuses the name of a Parse message's statement.
func (n *names) prepare(name string) error {
	if n.sent != nil && n.sent(name) != nil {
		return sqlerr.New("42P05", "prepared statement \"%s\" already exists", name)
	}
	n.prepares = true
	return nil
}

// Prepared gives a statement of SQL's to the protocol. One that is on the mirror is prepared again from its text.
func (s *querySession) Prepared(ctx context.Context, name string) (session.Statement, error) {
	if !s.names.prepares || s.mirror.TxStatus() == 'E' {
		return nil, nil
	}
	if p, err := s.names.statement(ctx, name); err != nil {
		return nil, err
	} else if p != nil {
		return lent{p.query}, nil
	}
	found, err := s.mirror.Query(ctx, "SELECT statement, "+
		"pg_catalog.array_to_json(parameter_types::pg_catalog.oid[]::pg_catalog.int8[])::pg_catalog.text "+
		"FROM pg_catalog.pg_prepared_statement() WHERE name = $1 AND from_sql", name)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	p, err := s.parsed(session.Text{SQL: text(found[0][0])})
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal([]byte(text(found[0][1])), &p.oids); err != nil {
		return nil, fmt.Errorf("read parameter types: %w", err)
	}
	return s.prepareInner(ctx, p, p.inner())
}

// lent is a statement that somebody else closes.
type lent struct{ session.Statement }

func (lent) Close() error { return nil }

// statement gives a query that was prepared by a Parse message, or by SQL if the mirror still has its stand-in. SQL has
// no name for the unnamed one.
func (n *names) statement(ctx context.Context, name string) (*prepared, error) {
	if name == "" {
		return nil, nil
	}
	p := n.statements[name]
	if p == nil && n.sent != nil {
		if st := n.sent(name); st != nil {
			return &prepared{query: st}, nil
		}
	}
	if p == nil {
		return nil, nil
	}
	const alive = "SELECT 1 FROM pg_catalog.pg_prepared_statement() WHERE name = $1 AND statement = $2"
	found, err := n.mirror.Query(ctx, alive, name, p.text)
	if err != nil || len(found) > 0 {
		return p, err
	}
	delete(n.statements, name)
	return nil, p.query.Close()
}

// executeStatement is EXECUTE of a prepared query.
type executeStatement struct {
	session.Statement // on the mirror: its row are the arguments
	names             *names
	name              string
	fields            []result.Field
	sent              session.Statement // the query, if a Parse message has prepared it
	depth             int               // of the EXECUTEs that it runs
}

// maxExecutes bounds EXECUTEs of each other.
const maxExecutes = 100

// prepareExecute makes EXECUTE ready; the mirror does it unless the name is a query over the shadow.
func (s *querySession) prepareExecute(
	ctx context.Context, p *parsed, name string, explained bool,
) (session.Statement, error) {
	query, err := s.names.statement(ctx, name)
	if err != nil {
		return nil, err
	}
	if query != nil && explained {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported,
			"EXPLAIN EXECUTE of a query over captured tables is not supported").
			WithHint("EXPLAIN the query itself.")
	}
	if query != nil && query.text == "" {
		if p, err = s.arguments(ctx, p, name, query.query.Params()); err != nil {
			return nil, err
		}
	}
	st, err := s.prepareChecked(ctx, p)
	if err != nil || query == nil {
		return st, err
	}
	e := &executeStatement{Statement: st, names: s.names, name: name, fields: query.query.Fields()}
	if query.text == "" {
		e.sent = query.query
	}
	if inner, ok := e.sent.(*executeStatement); ok {
		e.depth = inner.depth + 1
	}
	if e.depth >= maxExecutes {
		_ = st.Close() // nothing of it has run
		return nil, sqlerr.New(sqlerr.StatementTooComplex, "stack depth limit exceeded")
	}
	return e, nil
}

// arguments is a SELECT of what EXECUTE gives to parameters of these types.
func (s *querySession) arguments(ctx context.Context, p *parsed, name string, params []uint32) (*parsed, error) {
	items, err := p.q.Arguments()
	if err != nil {
		return nil, err
	}
	if len(items) != len(params) {
		return nil, sqlerr.New(sqlerr.SyntaxError, "wrong number of parameters for prepared statement \"%s\"", name).
			WithDetail("Expected %d parameters but got %d.", len(params), len(items))
	}
	types, err := s.names.typeNames(ctx, params)
	if err != nil {
		return nil, err
	}
	for i := range items {
		items[i] = "(" + items[i] + ")::" + types[i]
	}
	return s.parsed(session.Text{SQL: "SELECT " + strings.Join(items, ", ")})
}

func (e *executeStatement) Fields() []result.Field { return e.fields }

// Bind refuses to run a statement that has taken the place of a Parse message's: it may have other parameters, or be an
// EXECUTE of this one, without end.
func (e *executeStatement) Bind(ctx context.Context, params []session.Param, formats []int16) (session.Portal, error) {
	p, err := e.names.statement(ctx, e.name)
	if err != nil {
		return nil, err
	}
	if e.sent != nil && (p == nil || p.query != e.sent) {
		return nil, sqlerr.New(sqlerr.InvalidStatementName, "prepared statement \"%s\" does not exist", e.name).
			WithHint("Prepare EXECUTE again.")
	}
	if p == nil {
		return e.Statement.Bind(ctx, params, formats)
	}
	args, err := e.Statement.Bind(ctx, params, []int16{1})
	if err != nil {
		return nil, err
	}
	return &executePortal{p: p, args: args, formats: formats}, nil
}

// executePortal is an EXECUTE that has not begun.
type executePortal struct {
	p       *prepared
	args    session.Portal
	formats []int16
	query   session.Portal // once there are arguments
	place   placer
}

func (x *executePortal) Fields() []result.Field { return x.p.query.Fields() }
func (x *executePortal) Copy() bool             { return false }

func (x *executePortal) Close() error {
	if x.query != nil {
		return x.query.Close()
	}
	return nil
}

// Rows has the mirror compute the arguments and runs the query with them.
func (x *executePortal) Rows(ctx context.Context) (result.Rows, error) {
	rows, err := x.args.Rows(ctx)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var params []session.Param
	for b, err := range result.Batches(ctx, rows) {
		if err != nil {
			return nil, err
		}
		for _, c := range b.Columns {
			params = append(params, session.Param{Format: 1, Value: c.Bytes[0]})
		}
	}
	if x.query, err = x.p.query.Bind(ctx, params, x.formats); err != nil {
		return nil, err
	}
	place(x.query, x.place)
	return x.query.Rows(ctx)
}
