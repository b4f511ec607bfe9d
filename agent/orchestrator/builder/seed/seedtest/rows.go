package seedtest

import (
	"context"
	"encoding/hex"
	"io"
	"math"
	"math/big"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/sql/result"
	"foreshadow/sql/types"
)

// Read reads a table in PostgreSQL's text form and makes batches of it as the shadow does. where follows its name.
func (s Source) Read(ctx context.Context, oid uint32, where string) (result.Rows, error) {
	conn, err := pgx.Connect(ctx, s.DSN(postgres.Superuser, s.Database))
	if err != nil {
		return nil, err
	}
	var name string
	if err := conn.QueryRow(ctx, "SELECT $1::oid::regclass::text", oid).Scan(&name); err != nil {
		return nil, err
	}
	rows, err := conn.Query(ctx, "SELECT * FROM ONLY "+name+where, pgx.QueryResultFormats{pgx.TextFormatCode})
	if err != nil {
		return nil, err
	}
	out := &sqlRows{conn: conn, rows: rows}
	for _, f := range rows.FieldDescriptions() {
		out.fields = append(out.fields, result.Field{Name: f.Name, TypeOID: f.DataTypeOID, TypMod: f.TypeModifier,
			TypeSize: f.DataTypeSize})
	}
	return out, nil
}

// sqlRows are rows of a query as batches.
type sqlRows struct {
	conn   *pgx.Conn
	rows   pgx.Rows
	fields []result.Field
	once   sync.Once
}

func (r *sqlRows) Fields() []result.Field { return r.fields }
func (r *sqlRows) Tag() string            { return "" }
func (r *sqlRows) Close() error {
	r.once.Do(func() { r.rows.Close(); _ = r.conn.Close(context.Background()) })
	return nil
}

func (r *sqlRows) Next(context.Context) (*result.Batch, error) {
	b := &result.Batch{Columns: make([]result.Column, len(r.fields))}
	for i, f := range r.fields {
		t := types.Of(f.TypeOID, f.TypMod)
		b.Columns[i].Kind = t.Kind
		if t.Kind == result.Decimal {
			_, b.Columns[i].Scale, _ = types.Precision(f.TypMod)
		}
	}

	for b.Len < 1000 && r.rows.Next() {
		for i, v := range r.rows.RawValues() {
			c := &b.Columns[i]
			c.Nulls = append(c.Nulls, v == nil)
			add(c, string(v))
		}
		b.Len++
	}
	if err := r.rows.Err(); err != nil {
		return nil, err
	}
	if b.Len == 0 {
		return nil, io.EOF
	}
	return b, nil
}

// add parses one value of the kinds that the tests use; a NULL comes as an empty text.
func add(c *result.Column, v string) {
	since := func(layout string) int64 {
		at, _ := time.Parse(layout, v)
		return at.Sub(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)).Microseconds()
	}
	number := func() int64 {
		n, _ := new(big.Int).SetString(strings.ReplaceAll("0"+v, "0-", "-"), 10)
		return n.Int64()
	}

	switch c.Kind {
	case result.Bool:
		c.Ints = append(c.Ints, map[string]int64{"t": 1}[v])
	case result.Int:
		c.Ints = append(c.Ints, number())
	case result.Float:
		f, _, err := big.ParseFloat(v, 10, 53, big.ToNearestEven)
		if err != nil {
			c.Floats = append(c.Floats, math.NaN())
			return
		}
		x, _ := f.Float64()
		c.Floats = append(c.Floats, x)
	case result.Decimal:
		v = strings.Replace(v, ".", "", 1)
		c.Ints = append(c.Ints, number())
	case result.Date:
		c.Ints = append(c.Ints, since("2006-01-02")/86_400_000_000)
	case result.Timestamp:
		layout := "2006-01-02 15:04:05.999999"
		if strings.Contains(v, "+") {
			layout += "-07"
		}
		c.Ints = append(c.Ints, since(layout))
	case result.Bytea:
		raw, _ := hex.DecodeString(strings.TrimPrefix(v, `\x`))
		c.Bytes = append(c.Bytes, raw)
	case result.UUID:
		raw, _ := hex.DecodeString(strings.ReplaceAll(v, "-", ""))
		c.Bytes = append(c.Bytes, raw)
	default:
		c.Bytes = append(c.Bytes, []byte(v))
	}
}
