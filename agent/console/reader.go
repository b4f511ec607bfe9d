package console

import (
	"context"
	"embed"
	"encoding/binary"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"foreshadow/pgwire/encode"
	"foreshadow/sql/result"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

//go:embed queries/*.sql
var queries embed.FS

// reader runs the console's queries in a session of the engine.
type reader struct {
	ctx     context.Context // of the request: the queries end with it
	session session.Session
	notices []*sqlerr.Error // of all queries so far, each once
}

// settings are those of every session. The rest of the login's session is as in psql.
var settings = map[string]string{"application_name": "foreshadow console", "TimeZone": "UTC", "DateStyle": "ISO",
	"IntervalStyle": "postgres", "default_transaction_read_only": "on", "statement_timeout": "20s"}

func open(ctx context.Context, door Door, user, database, remote string, tls bool) (*reader, error) {
	s, err := door.Connect(ctx, session.Startup{User: user, Database: database, Params: settings, Remote: remote, TLS: tls})
	if err != nil {
		return nil, err
	}
	return &reader{ctx: ctx, session: s}, nil
}

func (r *reader) close() { _ = r.session.Close() }

// row has the texts of its columns, "" for NULL.
type row map[string]string

// answer is what a query gave, or its error, and the query as it can be pasted into psql.
type answer struct {
	Rows  []row
	SQL   string
	Error *sqlerr.Error
	// Incomplete is true if a notice came with the rows. The frame of the page shows it.
	Incomplete bool
}

// First is the first row, without any columns if there is none.
func (a answer) First() row {
	if len(a.Rows) == 0 {
		return row{}
	}
	return a.Rows[0]
}

// read runs the query of a file with its parameters, texts and integers. One that fails does not keep others of the page from
// being answered.
func (r *reader) read(name string, args ...any) answer {
	text, err := queries.ReadFile("queries/" + name + ".sql")
	if err != nil {
		panic(err) // the name is one of this package's
	}
	sql := strings.TrimRight(string(text), "; \n")
	a := answer{SQL: filledIn(sql, args) + ";"}
	if a.Rows, err = r.run(sql, args); err != nil {
		a.Error = sqlerr.From(err)
		if f, ok := r.session.(session.Failer); ok {
			_ = f.Fail(r.ctx)
		}
	}
	if err := r.session.Sync(r.ctx); err != nil && a.Error == nil {
		a.Error = sqlerr.From(err)
	}
	for _, n := range r.session.Notices() {
		a.Incomplete = true
		if !slices.ContainsFunc(r.notices, func(seen *sqlerr.Error) bool { return seen.Message == n.Message }) {
			r.notices = append(r.notices, n)
		}
	}
	return a
}

func (r *reader) run(sql string, args []any) ([]row, error) {
	texts, err := r.session.Parse(r.ctx, sql)
	if err != nil {
		return nil, err
	}
	prepared, err := r.session.Prepare(r.ctx, texts[0], nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = prepared.Close() }()
	params := make([]session.Param, len(args))
	for i, arg := range args {
		switch v := arg.(type) {
		case int:
			params[i].Value = strconv.AppendInt(nil, int64(v), 10)
		case string:
			params[i].Value = []byte(v)
		}
	}
	portal, err := prepared.Bind(r.ctx, params, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = portal.Close() }()
	rows, err := portal.Rows(r.ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	return r.texts(portal.Fields(), rows)
}

// texts reads all rows as psql would get them.
func (r *reader) texts(fields []result.Field, rows result.Rows) (list []row, err error) {
	encoder, err := encode.New(fields, nil, func() (*encode.Settings, error) {
		return encode.ParseSettings(r.session.Status())
	})
	if err != nil {
		return nil, err
	}
	var message []byte
	for batch, err := range result.Batches(r.ctx, rows) {
		if err == nil {
			err = encoder.Batch(batch)
		}
		if err != nil {
			return nil, err
		}
		for i := range batch.Len {
			if message, err = encoder.AppendRow(message[:0], batch, i); err != nil {
				return nil, err
			}
			list = append(list, columns(message, fields))
		}
	}
	return list, nil
}

// columns reads a DataRow message: its type, length and number of columns, then each column after its length.
func columns(message []byte, fields []result.Field) row {
	out, rest := make(row, len(fields)), message[7:]
	for _, f := range fields {
		n := max(0, int32(binary.BigEndian.Uint32(rest))) // -1 for NULL
		out[f.Name], rest = string(rest[4:4+n]), rest[4+n:]
	}
	return out
}

var parameter = regexp.MustCompile(`\$[0-9]+`)

// filledIn puts the parameters' values into a query, for a person to paste.
func filledIn(sql string, args []any) string {
	return parameter.ReplaceAllStringFunc(sql, func(p string) string {
		n, _ := strconv.Atoi(p[1:])
		switch v := args[n-1].(type) {
		case int:
			return strconv.Itoa(v)
		case string:
			return literal(v)
		}
		return "NULL"
	})
}

// literal quotes a text as PostgreSQL's quote_literal does.
func literal(v string) string {
	quoted := "'" + strings.ReplaceAll(v, "'", "''") + "'"
	if strings.Contains(v, `\`) {
		return "E" + strings.ReplaceAll(quoted, `\`, `\\`)
	}
	return quoted
}
