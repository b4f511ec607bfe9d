package server

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/cli/client"
	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/predict/findings"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
	"foreshadow/sql/quote"
)

// trial builds the first instance of foreshadow dev, through the same statements that two people would send.
type trial struct {
	instance     string
	address      string // the agent's connection string, without a login
	dir          string
	passwords    map[string]string
	lacksTraffic bool
	out          io.Writer
}

const (
	approverNotice = `This trial has no real second approver: dev approves as alice and as bob, and both logins are yours.`
	trafficNotice  = `A dump has no traffic. A migration passes if it can harm nothing, and fails if it has an error, locks a
table for over a second, loses data or breaks a trigger. If it removes a name or restricts writes, the verdict is unknown,
with a question for you. To have statements called, add --with 'statements=5/s: SELECT ...'.
To test queries, give --queries FILE instead of --migration. A pass holds only for this amount of data.`
)

// run builds the instance unless it exists, and prints the command that tests a migration on it.
func (t trial) run(ctx context.Context) error {
	// Unlike pgpass, this file takes precedence over a PGPASSWORD that is meant for another server.
	passwordFile := filepath.Join(t.dir, "alice.password")
	if err := os.WriteFile(passwordFile, []byte(t.passwords["alice"]+"\n"), 0o600); err != nil {
		return err
	}
	fmt.Fprintf(t.out, "\n%s\n", approverNotice)
	if err := t.ensureInstance(ctx); err != nil {
		return terminal.ServerError(err)
	}

	if t.lacksTraffic {
		fmt.Fprintf(t.out, "\n%s\n", trafficNotice)
	}
	program := os.Args[0]
	if strings.Contains(program, "/") { // the other terminal may be in another directory
		program, _ = filepath.Abs(program)
	}
	dsn := t.address + " user=alice " + conninfo.PasswordFile + "=" + conninfo.Quote(passwordFile)
	fmt.Fprintf(t.out, "\nLeave this running, and test your migration in another terminal:\n"+
		"  %s test %s --instance %s --migration migration.sql\n",
		findings.ShellArgument(program), findings.ShellArgument(dsn), findings.ShellArgument(t.instance))
	return nil
}

func (t trial) connect(ctx context.Context, login string) (*pgx.Conn, error) {
	flags := client.ConnectionFlags{DSN: conninfo.With(t.address, "user", login, "password", t.passwords[login])}
	return flags.Dial(ctx, "", nil)
}

func (t trial) ensureInstance(ctx context.Context) error {
	alice, err := t.connect(ctx, "alice")
	if err != nil {
		return err
	}
	defer alice.Close(context.WithoutCancel(ctx))
	bob, err := t.connect(ctx, "bob")
	if err != nil {
		return err
	}
	defer bob.Close(context.WithoutCancel(ctx))

	// An earlier run may have left an instance, or a build that the agent resumes.
	if err := t.awaitBuild(ctx, alice); err != nil {
		return err
	}
	var exists bool
	const existsSQL = "SELECT count(*) > 0 FROM foreshadow.instances WHERE name = $1 AND state <> 'failed'"
	if err := alice.QueryRow(ctx, existsSQL, t.instance).Scan(&exists); err != nil {
		return err
	}
	if exists {
		fmt.Fprintf(t.out, "instance %s is kept from an earlier run\n", t.instance)
		return nil
	}

	create := "CREATE PREDICTIVE INSTANCE " + quote.IdentIfNeeded(t.instance)
	err = t.build(ctx, create+" AT HORIZON '90 days'", alice, bob)
	if err == nil || ctx.Err() != nil {
		return err
	}
	fmt.Fprintf(t.out, "%v\ntrying again with only today's rows\n", terminal.ServerError(err))
	return t.build(ctx, create, alice, bob)
}

// build proposes a statement, approves it under both logins, and waits for its result.
func (t trial) build(ctx context.Context, statement string, alice, bob *pgx.Conn) error {
	fmt.Fprintf(t.out, "building: %s\n", statement)
	rows, _ := alice.Query(ctx, statement) // CollectOneRow returns the error
	proposal, err := pgx.CollectOneRow(rows, pgx.RowToMap)
	if err != nil {
		return err
	}
	id := proposal["request_id"]
	for _, approver := range []*pgx.Conn{alice, bob} {
		for _, format := range []string{"SHOW REQUEST %d SUMMARY", "APPROVE REQUEST %d"} {
			if _, err := approver.Exec(ctx, fmt.Sprintf(format, id)); err != nil {
				return err
			}
		}
	}
	if err := t.awaitBuild(ctx, alice); err != nil {
		return err
	}

	var phase state.Phase
	var message string
	const resultSQL = "SELECT state, coalesce(message, '') FROM foreshadow.requests WHERE request_id = $1"
	if err := alice.QueryRow(ctx, resultSQL, id).Scan(&phase, &message); err != nil {
		return err
	}
	if phase != state.Executed {
		return fmt.Errorf("could not build the instance: %s", message)
	}
	fmt.Fprintln(t.out, terminal.BlankControls(message))
	return nil
}

const buildStatusSQL = `SELECT (SELECT count(*) > 0 FROM foreshadow.requests WHERE state IN ('APPROVED', 'EXECUTING')),
  coalesce((SELECT phase FROM foreshadow.operations WHERE object = $1 ORDER BY updated_at DESC LIMIT 1), 'starting')`

func (t trial) awaitBuild(ctx context.Context, conn *pgx.Conn) error {
	progress := newProgressPrinter(t.out)
	for range pace.Every(ctx, 500*time.Millisecond) {
		var isRunning bool
		var phase string
		if err := conn.QueryRow(ctx, buildStatusSQL, t.instance).Scan(&isRunning, &phase); err != nil || !isRunning {
			return err
		}
		progress.print("building: " + terminal.Sanitize(phase, 100))
	}
	return ctx.Err()
}
