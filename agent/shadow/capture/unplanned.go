package capture

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/quote"
)

// CanPlan reports whether the primary can plan the agent's queries on a table. If not, only ReadTable can read it. The
// planner inlines the SQL functions in a table's indexes, statistics objects and checks, which fails if they use names
// outside the agent's search_path.
func (l *TableSnapshot) CanPlan(ctx context.Context, t *Table) (bool, error) {
	return canPlan(ctx, l.conn, t.sqlName)
}

func canPlan(ctx context.Context, c *pgx.Conn, name string) (bool, error) {
	err := inSavepoint(ctx, c, func() error { // without a condition, the planner would ignore the checks
		return execAll(ctx, c.PgConn(), "SELECT FROM ONLY "+name+" WHERE ctid >= '(0,0)' LIMIT 0 "+conninfo.Own)
	})
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok && isPermanent(pg) {
		return false, nil
	}
	return err == nil, err
}

// copyTable discards the remaining rows after row has failed, because interrupting a COPY would end the session.
func (l *TableSnapshot) copyTable(ctx context.Context, t *Table, row func([]change.Value) error) error {
	var rowErr error
	err := copyUnplanned(ctx, l.conn, t.sqlName, &t.Relation, Rows{Each: func(values []change.Value) error {
		if rowErr == nil {
			rowErr = row(values)
		}
		return nil
	}})
	if err != nil {
		return err
	}
	if rowErr != nil {
		return rowErr
	}
	return l.checkNames(ctx, []Table{*t})
}

// copyUnplanned reads a whole table in text format, without the planner. The statement has no function or operator and
// name is qualified, so printingPath affects only the output.
func copyUnplanned(ctx context.Context, c *pgx.Conn, name string, rel *change.Relation, rows Rows) error {
	options := ""
	if rows.rawText {
		options = "(ENCODING 'SQL_ASCII') "
	}
	columns := quote.List(rel.Columns, func(c change.Column) string { return quote.Ident(c.Name) })
	sql := fmt.Sprintf("SET LOCAL search_path = %s; COPY %s (%s) TO STDOUT %s%s; %s", printingPath, name, columns, options,
		conninfo.Own, printingEnds)

	_, err := c.PgConn().CopyTo(ctx, &textRows{messages: messagesOf(c.PgConn()), row: rows.Each, columns: len(rel.Columns)}, sql)
	return err
}

// textRows parses a COPY in text format. A row's values are valid until the next row.
type textRows struct {
	messages *messages
	row      func([]change.Value) error
	columns  int
	values   []change.Value
}

// Write accepts one row, which is what the server sends in each message.
func (t *textRows) Write(p []byte) (int, error) {
	line, complete := bytes.CutSuffix(t.messages.payload(p), []byte("\n"))
	t.values = t.values[:0]
	for field := range bytes.SplitSeq(line, []byte("\t")) {
		if string(field) == `\N` {
			t.values = append(t.values, change.Value{})
		} else {
			t.values = append(t.values, change.Value{State: change.Set, Text: unescape(field)})
		}
	}
	if !complete || len(t.values) != t.columns {
		return 0, errors.New("invalid text COPY data")
	}
	return len(p), t.row(t.values)
}

// unescape decodes a field in place. COPY TO never writes octal or hexadecimal escapes.
func unescape(field []byte) []byte {
	out := field[:0]
	for i := 0; i < len(field); i++ {
		c := field[i]
		if c == '\\' && i+1 < len(field) {
			i++
			c = field[i]
			if n := strings.IndexByte("bfnrtv", c); n >= 0 {
				c = "\b\f\n\r\t\v"[n]
			}
		}
		out = append(out, c)
	}
	return slices.Clip(out)
}
