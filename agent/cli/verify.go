package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/sql/sqlerr"
)

// clientFlags specify how to connect to a running agent.
type clientFlags struct {
	DSN      string `arg:"" optional:"" name:"dsn" help:"Connection string of the agent. As in psql, missing values come from the PG* environment variables and the password file." placeholder:"DSN"`
	Host     string `help:"Host of the agent." placeholder:"HOST"`
	Port     uint16 `help:"Port of the agent." short:"p" placeholder:"PORT"`
	Username string `help:"Login." short:"U" placeholder:"NAME"`
	Dbname   string `help:"Name of the source database." short:"d" placeholder:"NAME"`

	defaults [][2]string // used if neither the connection string nor a flag sets them
}

type verifyCommand struct {
	clientFlags
	Table []string `help:"Only this table, as schema.table; may be repeated." short:"t" placeholder:"TABLE" sep:"none"`
}

func (verifyCommand) Help() string { return help("verify") }

// Run prints each table's result as soon as it is known.
func (c verifyCommand) Run(ctx context.Context, t terminal) error {
	different, unverified, err := c.verify(ctx, t)
	switch {
	case err != nil:
		if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
			err = sqlerr.New(pg.Code, "%s", pg.Message).WithHint("%s", pg.Hint)
		}
		status(err, t.err)
		return failure{2}
	case different:
		return failure{1}
	case unverified:
		return failure{2}
	}
	return nil
}

// config parses the connection string. Flags override it.
func (c clientFlags) config(t terminal) (*pgx.ConnConfig, error) {
	dsn := c.DSN
	for _, d := range c.defaults {
		dsn = conninfo.Default(dsn, d[0], d[1])
	}
	words := []string{dsn}
	if !strings.Contains(c.DSN, "://") {
		for _, f := range [][2]string{{"host", c.Host}, {"user", c.Username}, {"dbname", c.Dbname}} {
			if f[1] != "" {
				words = append(words, f[0]+"='"+strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(f[1])+"'")
			}
		}
		if c.Port != 0 {
			words = append(words, fmt.Sprintf("port=%d", c.Port))
		}
	} else if c.Host+c.Username+c.Dbname != "" || c.Port != 0 {
		return nil, errors.New("give either a URL or flags")
	}
	config, err := conninfo.Parse(strings.Join(words, " "))
	if err != nil {
		return nil, fmt.Errorf("read connection string: %w", err)
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		fmt.Fprintln(t.err, "foreshadow:", n.Message)
		if n.Hint != "" {
			fmt.Fprintln(t.err, "hint:", n.Hint)
		}
	}
	return config, nil
}

// statement builds VERIFY SHADOW. Table names are passed through as SQL.
func (c verifyCommand) statement() string {
	if len(c.Table) == 0 {
		return "VERIFY SHADOW"
	}
	return "VERIFY SHADOW TABLE " + strings.Join(c.Table, ", ")
}

func (c verifyCommand) verify(ctx context.Context, t terminal) (different, unverified bool, err error) {
	config, err := c.config(t)
	if err != nil {
		return false, false, err
	}
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return false, false, fmt.Errorf("connect to the agent: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	rows, err := conn.Query(ctx, c.statement(), pgx.QueryResultFormats{pgx.TextFormatCode})
	if err != nil {
		return false, false, err
	}
	defer rows.Close()
	n := 0
	for rows.Next() {
		v := rows.RawValues()
		printVerdict(t.out, v)
		n++
		different = different || string(v[1]) == "different"
		unverified = unverified || string(v[1]) == "not verified"
	}
	if n == 0 && rows.Err() == nil {
		fmt.Fprintln(t.err, "foreshadow: there is no table to compare that this login may read")
	}
	return different, unverified || n == 0, rows.Err()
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
