package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

type verifyCommand struct {
	clientFlags
	Table []string `help:"Only this table, as schema.table; may be repeated." short:"t" placeholder:"TABLE" sep:"none"`
}

func (verifyCommand) Help() string { return help("verify") }

// Run prints each table's result as soon as it is known.
func (c verifyCommand) Run(ctx context.Context, t terminal) error {
	states, err := c.verify(ctx, t)
	switch {
	case err != nil:
		status(serverError(err), t.err)
		return failure{2}
	case states["different"]:
		return failure{1}
	case len(states) == 0, len(states) == 1 && states["excluded"]:
		fmt.Fprintln(t.err, "foreshadow: there is no table to compare that this login may read")
		return failure{2}
	case states["not verified"]:
		return failure{2}
	}
	return nil
}

// verify runs VERIFY SHADOW and returns the states that occurred. Table names are passed through as SQL.
func (c verifyCommand) verify(ctx context.Context, t terminal) (map[string]bool, error) {
	conn, err := c.connect(ctx, "", func(_ *pgconn.PgConn, n *pgconn.Notice) { status(serverError((*pgconn.PgError)(n)), t.err) })
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	sql, states := "VERIFY SHADOW", map[string]bool{}
	if len(c.Table) > 0 {
		sql += " TABLE " + strings.Join(c.Table, ", ")
	}
	rows, _ := conn.Query(ctx, sql, pgx.QueryResultFormats{pgx.TextFormatCode}) // rows.Err returns the error
	for rows.Next() {
		printVerdict(t.out, rows.RawValues())
		states[string(rows.RawValues()[1])] = true
	}
	return states, rows.Err()
}

// printVerdict prints one table's result.
func printVerdict(out io.Writer, v [][]byte) {
	fmt.Fprintf(out, "%-32s %s", v[0], v[1])
	if v[2] != nil {
		fmt.Fprintf(out, ", %s rows at %s", v[3], v[2])
	}
	if v[5] != nil && string(v[5]) != "0" {
		fmt.Fprintf(out, ", %s differ", v[5])
	}
	if v[6] != nil {
		fmt.Fprintf(out, ": %s", v[6])
	}
	fmt.Fprintln(out)
}
