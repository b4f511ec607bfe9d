package capture

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/shadow/change"
)

// useServerEncoding turns conversion off for a SQL_ASCII database, which would refuse to send bytes that are not
// valid UTF-8.
func useServerEncoding(ctx context.Context, c *pgconn.PgConn) error {
	if c.ParameterStatus("server_encoding") != "SQL_ASCII" {
		return nil
	}
	return requestRawText(ctx, c)
}

func requestRawText(ctx context.Context, c *pgconn.PgConn) error {
	return execAll(ctx, c, "SET client_encoding TO 'SQL_ASCII'")
}

// isEncodingError reports whether the primary could not convert text to UTF-8.
func isEncodingError(err error) bool { return hasCode(err, "22021", "22P05") }

// translator uses the primary to convert text from the server's encoding to UTF-8. Unconvertible bytes are kept.
type translator struct {
	c          *pgx.Conn
	singleByte bool // the encoding has one byte per character
	cache      map[string][]byte
}

const maxCachedTexts = 10_000

func newTranslator(ctx context.Context, c *pgx.Conn) (*translator, error) {
	t := &translator{c: c, cache: map[string][]byte{}}
	err := c.QueryRow(ctx, "SELECT pg_encoding_max_length(encoding) = 1 FROM pg_database WHERE datname = "+
		"current_database()").Scan(&t.singleByte)
	return t, err
}

func (t *translator) text(ctx context.Context, b []byte) ([]byte, error) {
	if t == nil || !slices.ContainsFunc(b, func(c byte) bool { return c >= 0x80 }) {
		return b, nil
	}
	if !t.singleByte {
		return t.convert(ctx, b)
	}
	out := make([]byte, 0, 2*len(b))
	for i := range b {
		c := b[i : i+1]
		if b[i] >= 0x80 {
			var err error
			if c, err = t.convert(ctx, c); err != nil {
				return nil, err
			}
		}
		out = append(out, c...)
	}
	return out, nil
}

func (t *translator) convert(ctx context.Context, b []byte) ([]byte, error) {
	if s, ok := t.cache[string(b)]; ok {
		return s, nil
	}
	var s string
	err := t.c.QueryRow(ctx, "SELECT convert_from($1::bytea, getdatabaseencoding())", b).Scan(&s)
	if isEncodingError(err) {
		s, err = string(b), nil
	}
	if err != nil {
		return nil, fmt.Errorf("convert text to UTF-8: %w", err)
	}
	if len(t.cache) >= maxCachedTexts {
		clear(t.cache)
	}
	t.cache[string(b)] = []byte(s)
	return t.cache[string(b)], nil
}

func (t *translator) names(ctx context.Context, rel *change.Relation) error {
	all := []*string{&rel.Schema, &rel.Name}
	for i := range rel.Columns {
		all = append(all, &rel.Columns[i].Name)
	}
	for _, s := range all {
		b, err := t.text(ctx, []byte(*s))
		if err != nil {
			return err
		}
		*s = string(b)
	}
	return nil
}
