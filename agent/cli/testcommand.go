package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/rehearse/migrations"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

type testCommand struct {
	clientFlags
	Migration         string            `help:"File or directory of the migrations to test." required:"" placeholder:"DIR|FILE" type:"path"`
	Instance          string            `help:"Predictive instance to test on. The migrations run on a copy of it." required:"" placeholder:"NAME"`
	After             string            `help:"Last migration applied on the instance. It and all earlier ones are skipped." placeholder:"NAME"`
	Pending           bool              `help:"Skip the migrations listed in the migration tool's ledger on the instance."`
	Wait              time.Duration     `help:"How long to wait for an instance that is being built or rebuilt." placeholder:"DURATION"`
	SingleTransaction bool              `help:"Run all files in one transaction, as Alembic, Knex and Flyway's group mode do."`
	With              map[string]string `help:"Parameter of TEST RELEASE; may be repeated." placeholder:"NAME=VALUE" mapsep:"none"`
	Format            string            `help:"Report format: text, json or markdown." enum:"text,json,markdown" default:"text"`
}

func (testCommand) Help() string {
	return `Asks a running agent to run migrations on a copy of a predictive instance, under its projected load, and prints their
effects. The exit status is 0 when they pass, 1 when they fail, and 2 when the test was inconclusive.`
}

// releaseReport is the command's output. Times are in milliseconds.
type releaseReport struct {
	Rehearsal  int64           `json:"rehearsal"`
	Instance   string          `json:"instance"`
	Verdict    string          `json:"verdict"`
	Reason     string          `json:"reason"`
	Steps      []releaseStep   `json:"steps"`
	Statements []loadStatement `json:"statements"`
}

type releaseStep struct {
	Statement    *string  `json:"statement"`
	Lock         *string  `json:"lock"`
	Duration     *float64 `json:"duration_ms"`
	Waited       *float64 `json:"waited_ms"`
	Held         *float64 `json:"held_ms"`
	Blocked      *int64   `json:"blocked"`
	LongestBlock *float64 `json:"longest_block_ms"`
	Rewritten    *int64   `json:"rewritten_bytes"`
	WAL          *int64   `json:"wal_bytes"`
	Verdict      *string  `json:"verdict"`
	Detail       *string  `json:"detail"`
}

type loadStatement struct {
	Phase     string   `json:"phase"`
	Statement *string  `json:"statement"`
	Calls     int64    `json:"calls"`
	Errors    int64    `json:"errors"`
	P50       *float64 `json:"p50_ms"`
	P95       *float64 `json:"p95_ms"`
	P99       *float64 `json:"p99_ms"`
	Note      *string  `json:"note"`
}

const (
	reportSQL     = `SELECT instance, verdict, reason FROM foreshadow.rehearsals WHERE rehearsal = $1`
	stepsSQL      = `SELECT statement, lock, duration_ms, waited_ms, held_ms, blocked, longest_block_ms, rewritten_bytes, wal_bytes, verdict, detail FROM foreshadow.rehearsal_steps WHERE rehearsal = $1 ORDER BY step`
	statementsSQL = `SELECT phase, statement, calls, errors, p50_ms, p95_ms, p99_ms, note FROM foreshadow.rehearsal_statements WHERE rehearsal = $1`
)

func (c testCommand) Run(ctx context.Context, t terminal) error {
	r, err := c.testWhenReady(ctx, t)
	if err == nil {
		err = r.print(t.out, c.Format)
	}
	if err != nil {
		if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
			err = sqlerr.New(pg.Code, "%s", pg.Message).WithHint("%s", pg.Hint)
		}
		status(err, t.err)
		if sqlerr.Code(err) == sqlerr.SyntaxError {
			return failure{1} // invalid SQL counts as a failed test
		}
		return failure{2}
	}
	switch r.Verdict {
	case "pass":
		return nil
	case "fail":
		return failure{1}
	}
	return failure{2}
}

func (c testCommand) test(ctx context.Context, t terminal) (*releaseReport, error) {
	applied, err := c.applied(ctx, t)
	if err != nil {
		return nil, err
	}
	files, err := migrations.Read(c.Migration, c.After, applied...)
	if err != nil {
		return nil, err
	}
	statement, err := c.statement(files)
	if err != nil {
		return nil, err
	}
	conn, err := c.connectTo(ctx, t, "")
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	var id int64
	rows, err := conn.Query(ctx, statement)
	if err != nil {
		return nil, err
	}
	for rows.Next() {
		values, err := rows.Values()
		if err != nil {
			return nil, err
		}
		id, _ = values[0].(int64)
	}
	if rows.Err() != nil {
		return nil, rows.Err()
	}
	return readReport(ctx, conn, id)
}

// statement builds the TEST RELEASE statement. With several files, each runs in its own transaction unless
// --single-transaction is set.
func (c testCommand) statement(files []migrations.File) (string, error) {
	with := map[string]string{}
	maps.Copy(with, c.With)
	transaction := strings.ToLower(with["transaction"])
	switch {
	case c.SingleTransaction && transaction != "":
		return "", sqlerr.New(sqlerr.InvalidParameterValue, "--single-transaction conflicts with parameter \"transaction\"").
			WithHint("Give one of them.")
	case c.SingleTransaction:
		transaction, with["transaction"] = "off", "on" // one for the whole script instead of one per file
	case len(files) > 1:
		with["transaction"] = "off"
	}
	for i, f := range files {
		if files[i].Text = migrations.WithoutTransaction(f); c.SingleTransaction && files[i].Text != f.Text {
			return "", sqlerr.New(sqlerr.InvalidParameterValue, "%s must not run in a transaction", f.Path).
				WithHint("Test it without --single-transaction.")
		}
	}
	script, err := migrations.Join(files, transaction)
	if err != nil {
		return "", err
	}
	var params []string
	for _, name := range slices.Sorted(maps.Keys(with)) {
		params = append(params, quote.Ident(name)+" = "+quote.Literal(with[name]))
	}
	sql := "TEST RELEASE " + quote.Literal(script) + " ON " + quote.Ident(c.Instance)
	if params != nil {
		sql += " WITH (" + strings.Join(params, ", ") + ")"
	}
	return sql, nil
}

func readReport(ctx context.Context, conn *pgx.Conn, id int64) (*releaseReport, error) {
	r := &releaseReport{Rehearsal: id}
	if err := conn.QueryRow(ctx, reportSQL, id).Scan(&r.Instance, &r.Verdict, &r.Reason); err != nil {
		return nil, fmt.Errorf("read the report of rehearsal %d: %w", id, err)
	}
	rows, err := conn.Query(ctx, stepsSQL, id)
	if err != nil {
		return nil, err
	}
	if r.Steps, err = pgx.CollectRows(rows, pgx.RowToStructByPos[releaseStep]); err != nil {
		return nil, fmt.Errorf("read the report's steps: %w", err)
	}
	if rows, err = conn.Query(ctx, statementsSQL, id); err != nil {
		return nil, err
	}
	if r.Statements, err = pgx.CollectRows(rows, pgx.RowToStructByPos[loadStatement]); err != nil {
		return nil, fmt.Errorf("read the report's statements: %w", err)
	}
	return r, nil
}

func (r *releaseReport) print(out io.Writer, format string) error {
	switch format {
	case "json":
		e := json.NewEncoder(out)
		e.SetIndent("", "  ")
		return e.Encode(r)
	case "markdown":
		fmt.Fprintf(out, "**%s**: %s\n\n", r.Verdict, markdownText(&r.Reason))
		fmt.Fprintln(out, "| statement | lock | held | blocked | longest | rewritten | |\n|---|---|---|---|---|---|---|")
		for _, s := range r.Steps {
			fmt.Fprintf(out, "| %s | %s | %s | %d | %s | %s | %s |\n", markdownCode(s.Statement), markdownText(s.Lock),
				milliseconds(s.Held), value(s.Blocked), milliseconds(s.LongestBlock), units.Size(value(s.Rewritten)),
				markdownText(s.Detail))
		}
		return nil
	}
	for _, s := range r.Steps {
		fmt.Fprintln(out, line(s.Statement))
		fmt.Fprintf(out, "  took %s", milliseconds(s.Duration))
		if s.Lock != nil {
			fmt.Fprintf(out, "; held %s for %s", *s.Lock, milliseconds(s.Held))
		}
		if value(s.Blocked) > 0 {
			fmt.Fprintf(out, "; blocked %d calls, the longest for %s", *s.Blocked, milliseconds(s.LongestBlock))
		}
		if value(s.Rewritten) > 0 {
			fmt.Fprintf(out, "; rewrote %s", units.Size(value(s.Rewritten)))
		}
		if s.Detail != nil {
			fmt.Fprintf(out, "\n  %s: %s", line(s.Verdict), *s.Detail)
		}
		fmt.Fprintln(out)
	}
	fmt.Fprintf(out, "%s: %s\n", r.Verdict, r.Reason)
	return nil
}

// line collapses whitespace.
func line(text *string) string { return strings.Join(strings.Fields(value(text)), " ") }

// markup matches the characters that Markdown interprets, including the extensions of code hosts.
var markup = regexp.MustCompile("[][\\\\`*_<>|&~#@$]")

// markdownText escapes a text for a paragraph or a table cell.
func markdownText(text *string) string { return markup.ReplaceAllString(line(text), `\$0`) }

// markdownCode makes a code span for a table cell. A span has no escapes for a backtick or for a backslash before a bar,
// so a text with one of these characters is written as plain text.
func markdownCode(text *string) string {
	if s := line(text); s != "" && !strings.ContainsAny(s, "`\\") {
		return "`" + strings.ReplaceAll(s, "|", `\|`) + "`"
	}
	return markdownText(text)
}

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

func milliseconds(ms *float64) string { return units.Milliseconds(value(ms)) }
