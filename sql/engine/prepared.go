package engine

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"foreshadow/sql/parse"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// prepared is a shadow query created by PREPARE. Its placeholder on the mirror returns its parameters, so that
// PostgreSQL evaluates the arguments of EXECUTE.
type prepared struct {
	text  string // of the placeholder; "" for a statement from a Parse message
	query session.Statement
}

// prepareStatement returns the handler of PREPARE. types are NULLs of the declared parameter types, and place is the
// query's offset. As in PostgreSQL, all work happens at execution.
func prepareStatement(name string, types []string, query session.Text, place int) handler {
	return handler{run: func(ctx context.Context, s *querySession, original string) (outcome, error) {
		out := outcome{tag: "PREPARE"}
		for other := range s.names.statements { // drops deallocated statements
			if _, err := s.names.statement(ctx, other); err != nil {
				return out, err
			}
		}

		var oids []uint32
		if len(types) > 0 {
			fields, err := s.mirror.fieldsOf(ctx, "SELECT "+strings.Join(types, ", "), nil)
			if err != nil {
				return out, err
			}
			oids = collect(fields, typeOf)
		}
		st, err := s.prepareRouted(ctx, query, oids, nil)
		if err != nil {
			return out, parse.Shift(err, place)
		}

		text, err := s.names.echo(ctx, name, original, st.Params())
		if err == nil {
			err = s.mirror.run(ctx, text)
		}
		if err != nil {
			_ = st.Close() // the first error takes precedence
			return out, err
		}
		s.names.statements[name] = &prepared{text: text, query: st}
		return out, nil
	}}
}

// echo returns the PREPARE of a placeholder that selects its parameters.
func (n *names) echo(ctx context.Context, name, original string, params []uint32) (string, error) {
	types, err := n.typeNames(ctx, params)
	if err != nil {
		return "", err
	}
	items := make([]string, len(params))
	for i := range items {
		items[i] = "$" + strconv.Itoa(i+1)
	}
	head := "PREPARE " + quote.Ident(name)
	if len(types) > 0 {
		head += " (" + strings.Join(types, ", ") + ")"
	}
	return n.placeholder(head+" AS SELECT "+strings.Join(items, ", "), original), nil
}

// typeNames returns SQL type names that imply no length limit, unlike "character", which means character(1).
func (n *names) typeNames(ctx context.Context, oids []uint32) ([]string, error) {
	out := make([]string, len(oids))
	for i, oid := range oids {
		name, err := n.mirror.value(ctx, "SELECT pg_catalog.format_type($1::pg_catalog.oid, -1)", fmt.Sprint(oid))
		if err != nil {
			return nil, err
		}
		out[i] = text(name)
	}
	return out, nil
}

// OnExecute registers the lookup for statements created by Parse messages.
func (s *querySession) OnExecute(parsed func(name string) session.Statement) { s.names.sent = parsed }

// prepare records a PREPARE, and rejects a name that a Parse message has taken. name is "" for other statements.
func (n *names) prepare(name string) error {
	if name != "" && n.sent != nil && n.sent(name) != nil {
		return sqlerr.New("42P05", "prepared statement \"%s\" already exists", name)
	}
	n.prepares = n.prepares || name != ""
	return nil
}

// Prepared returns a statement created by PREPARE for use in the protocol. One on the mirror is prepared again from its
// text.
func (s *querySession) Prepared(ctx context.Context, name string) (session.Statement, error) {
	if !s.names.prepares || s.mirror.TxStatus() == 'E' {
		return nil, nil
	}
	if p, err := s.names.statement(ctx, name); err != nil {
		return nil, err
	} else if p != nil {
		return borrowedStatement{p.query}, nil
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
	if err := decode(found[0], map[int]any{1: &p.oids}); err != nil {
		return nil, err
	}
	return s.prepareInner(ctx, p, p.inner())
}

// borrowedStatement is a statement that another owner closes.
type borrowedStatement struct{ session.Statement }

func (borrowedStatement) Close() error { return nil }

// statement returns a named query from a Parse message, or from PREPARE if its placeholder still exists.
func (n *names) statement(ctx context.Context, name string) (*prepared, error) {
	p := n.statements[name]
	if p == nil && name != "" && n.sent != nil && n.sent(name) != nil {
		return &prepared{query: n.sent(name)}, nil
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
	session.Statement // on the mirror; returns the arguments as one row
	names             *names
	name              string
	fields            []result.Field
	sent              session.Statement // the query, if it came from a Parse message
	depth             int               // nesting depth of EXECUTE
}

const maxExecutes = 100

// prepareExecute prepares EXECUTE. The mirror runs it unless it names a shadow query.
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

	var sent session.Statement
	if query != nil && query.text == "" {
		sent = query.query
		if p, err = s.arguments(ctx, p, name, sent.Params()); err != nil {
			return nil, err
		}
	}
	st, err := s.prepareChecked(ctx, p)
	if err != nil || query == nil {
		return st, err
	}

	e := &executeStatement{Statement: st, names: s.names, name: name, fields: query.query.Fields(), sent: sent}
	if inner, ok := e.sent.(*executeStatement); ok {
		e.depth = inner.depth + 1
	}
	if e.depth >= maxExecutes {
		_ = st.Close() // it has not run
		return nil, sqlerr.New(sqlerr.StatementTooComplex, "stack depth limit exceeded")
	}
	return e, nil
}

// arguments builds a SELECT that casts the arguments of EXECUTE to the parameter types.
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

// Bind fails if the Parse message's statement has been replaced. The replacement could have other parameters, or
// execute this statement recursively.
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

type executePortal struct {
	p       *prepared
	args    session.Portal
	formats []int16
	query   session.Portal // set once the arguments are evaluated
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

// Rows evaluates the arguments on the mirror and runs the query with them.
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
