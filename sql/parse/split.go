//go:build cgo

package parse

import (
	"errors"
	"strings"
	"unicode/utf8"

	pg "github.com/pganalyze/pg_query_go/v6"
	"github.com/pganalyze/pg_query_go/v6/parser"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// Split splits a query string at semicolons, drops empty statements, and parses each one into a *Plain. A syntax error
// rejects the whole string, with a position relative to it. meant is the result of lexer.Conforming, or sql itself.
func Split(sql, meant string) ([]session.Text, error) {
	if strings.IndexByte(sql, 0) >= 0 || !utf8.ValidString(sql) {
		return nil, sqlerr.New("22021", "invalid byte sequence for encoding \"UTF8\"")
	}
	tokens, err := pgquery.Tokens(meant)
	if err != nil {
		return nil, syntaxError(err)
	}

	var out []session.Text
	from, depth, used := 0, 0, false
	counted, offset := 0, 0 // offset is the number of characters before byte counted
	cut := func(to int) error {
		if used {
			counted, offset = from, offset+utf8.RuneCountInString(sql[counted:from])
			p, err := Read(sql[from:to], meant[from:to])
			if err != nil {
				return Shift(err, offset)
			}
			out = append(out, session.Text{SQL: sql[from:to], Offset: offset, Parsed: p})
		}
		from, used = to+1, false
		return nil
	}

	for _, t := range tokens {
		switch t.Token {
		case pg.Token_ASCII_40:
			depth++
		case pg.Token_ASCII_41:
			depth--
		case pg.Token_ASCII_59:
			if depth <= 0 {
				if err := cut(int(t.Start)); err != nil {
					return nil, err
				}
				depth = 0
				continue
			}
		}
		used = true
	}

	if err := cut(len(sql)); err != nil {
		return nil, err
	}
	return out, nil
}

// Shift adds a statement's character offset to an error's position.
func Shift(err error, offset int) error {
	if e, ok := errors.AsType[*sqlerr.Error](err); ok && e.Position > 0 {
		return e.At(e.Position + offset)
	}
	return err
}

// syntaxError converts an error from PostgreSQL's parser.
func syntaxError(err error) error {
	if sqlerr.Code(err) == sqlerr.StatementTooComplex {
		return err
	}
	pe, ok := errors.AsType[*parser.Error](err)
	if !ok {
		return sqlerr.New(sqlerr.SyntaxError, "%s", err.Error())
	}
	code := sqlerr.SyntaxError
	if strings.HasPrefix(pe.Message, "frame ") {
		code = sqlerr.WindowingError
	} else if strings.HasPrefix(pe.Message, "invalid byte sequence ") {
		code = sqlerr.InvalidEncoding
	}
	return sqlerr.New(code, "%s", pe.Message).At(max(pe.Cursorpos, 0))
}
