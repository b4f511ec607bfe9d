package server

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/jackc/pgx/v5"

	"foreshadow/agent/cli/client"
	"foreshadow/agent/cli/help"
	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/config"
	"foreshadow/agent/predict/findings"
	"foreshadow/agent/rehearsal/trial"
)

type devCommand struct {
	Dump     string     `help:"Dump to restore into the temporary primary, or connection string of a server to dump." placeholder:"FILE|DSN" xor:"primary"`
	Source   string     `help:"Primary to run beside. By default a temporary one is started." placeholder:"DSN" xor:"primary,load"`
	LoadFrom []string   `help:"Server whose statements are the load of tests, or a file from foreshadow save-load; may be repeated for standbys." placeholder:"DSN|FILE" sep:"none" xor:"load"`
	Instance string     `help:"Predictive instance to build under both approvers' logins. With --dump, the default is trial." placeholder:"NAME"`
	DataDir  string     `help:"Directory for all data. By default a temporary one is used and removed on exit." placeholder:"DIR"`
	Listen   string     `help:"Address for clients." default:"127.0.0.1:6543" placeholder:"HOST:PORT"`
	Database string     `help:"Database name on the temporary primary. It also chooses one from the output of pg_dumpall." default:"shop"`
	Init     []string   `help:"SQL files to load into the temporary primary." placeholder:"FILE" type:"existingfile" sep:","`
	History  string     `help:"CSV file of load history (series,at,value) to import." placeholder:"FILE" type:"existingfile"`
	Exclude  []string   `help:"Schemas, tables and columns whose values are never stored; see source.exclude." placeholder:"NAME"`
	Isolate  bool       `help:"Refuse --dump and --init if this host cannot isolate the temporary primary from other servers. --no-isolate accepts such a host." default:"true" negatable:""`
	Log      config.Log `embed:"" prefix:"log-"`
}

// defaultDatabase repeats the default of --database.
const defaultDatabase = "shop"

func (devCommand) Help() string { return help.Text("dev") }

// AfterApply is called by kong after parsing. It sets the defaults that depend on other flags.
func (c *devCommand) AfterApply(parsed *kong.Context) error {
	if c.Dump != "" {
		c.Instance = cmp.Or(c.Instance, client.DefaultTrialInstance)
	}
	isLogLevel := func(element *kong.Path) bool { return element.Flag != nil && element.Flag.Name == "log-level" }
	hasLogLevel := slices.ContainsFunc(parsed.Path, isLogLevel) || os.Getenv("FORESHADOW_LOG_LEVEL") != ""
	if c.Instance != "" && !hasLogLevel {
		c.Log.Level = "warn"
	}
	return nil
}

// Run runs an agent until it is interrupted.
func (c devCommand) Run(ctx context.Context, t terminal.Streams, version Version) error {
	ctx, stop := terminal.UntilHangup(ctx)
	defer stop()
	return trial.Serve(ctx, c.options(t, version), func(ctx context.Context, a trial.Agent) error { return c.serve(ctx, t, a) })
}

// Trial returns the implementation of foreshadow test --dump, --backup and --clone.
func Trial(version Version) client.Trial {
	return func(ctx context.Context, t terminal.Streams, test client.TrialTest) error {
		t.Out = t.Err // standard output is for the report
		c := devCommand{Dump: test.Dump, LoadFrom: test.LoadFrom, DataDir: test.DataDir, Instance: test.Instance,
			Database: test.Database, Listen: "127.0.0.1:0", Log: config.Log{Level: "error"}, Isolate: test.Isolate}
		options := c.options(t, version)
		options.Backup = test.Backup
		options.Clone = test.Clone
		options.TestsFiles = test.TestsFiles
		options.TestsCommand = test.TestsCommand
		options.TestsTwice = test.TestsTwice
		if test.Dump != "" {
			options.Database = cmp.Or(test.Database, defaultDatabase)
		}

		if test.GenerateRows {
			return trial.RunTest(ctx, options, trial.Test{AddRemark: test.AddRemark, OnAgent: test.RunOnAgent})
		}
		return trial.RunTest(ctx, options, trial.Test{AddRemark: test.AddRemark, Directly: test.RunDirectly})
	}
}

func (c devCommand) options(t terminal.Streams, version Version) trial.Options {
	return trial.Options{Dump: c.Dump, Source: c.Source, LoadFrom: c.LoadFrom, Instance: c.Instance, DataDir: c.DataDir,
		Listen: c.Listen, Database: c.Database, Init: c.Init, History: c.History, Exclude: c.Exclude, Isolate: c.Isolate,
		Version: string(version), Log: c.Log, Logger: logger(c.Log, t.Err), Out: t.Out, Err: t.Err,
		Preflight: preflight, BeforeForcedExit: terminal.BeforeForcedExit,
		Dial: func(ctx context.Context, dsn string) (*pgx.Conn, error) {
			return client.ConnectionFlags{DSN: dsn}.Dial(ctx, "", nil)
		}}
}

// serve prints the connection details, builds the first instance, and waits until ctx ends.
func (c devCommand) serve(ctx context.Context, t terminal.Streams, a trial.Agent) error {
	host, port := a.HostAndPort()
	fmt.Fprintf(t.Out, "passwords in %s\n", a.PasswordFile())
	fmt.Fprintf(t.Out, "for psql export PGPASSFILE=%s\n", findings.ShellArgument(a.PasswordFile()))
	for _, login := range []string{"analyst", "alice", "bob"} {
		fmt.Fprintf(t.Out, "connect  %s\n", psqlCommand(host, port, a.Database(), login))
	}
	fmt.Fprintf(t.Out, "console  %s\n", a.Console())

	if !a.AwaitReady(ctx) {
		return nil
	}
	fmt.Fprintln(t.Out, "ready")
	if c.Instance != "" {
		if err := c.offerInstance(ctx, a, t.Out); ctx.Err() == nil { // the agent is useful without it
			terminal.PrintError(err, t.Err)
		}
	}
	<-ctx.Done()
	return nil
}

const trafficNotice = `A dump has no traffic. A migration passes if it can harm nothing, and fails if it has an error, locks a
table for over a second, loses data or breaks a trigger. If it removes a name, restricts writes, or locks a table without
lock_timeout, the verdict is unknown, with a question for you.
To have statements called, start dev with --load-from, or add --with 'statements=5/s: SELECT ...'.
To test queries, give --queries FILE instead of --migration. A pass holds only for this amount of data.`

// offerInstance builds the instance unless it exists, and prints the command that tests a migration on it.
func (c devCommand) offerInstance(ctx context.Context, a trial.Agent, out io.Writer) error {
	dsn, err := a.BuildInstance(ctx)
	if err != nil {
		return err
	}
	if c.Dump != "" && len(c.LoadFrom) == 0 {
		fmt.Fprintf(out, "\n%s\n", trafficNotice)
	}
	program := os.Args[0]
	if strings.Contains(program, "/") { // the other terminal may be in another directory
		program, _ = filepath.Abs(program)
	}
	fmt.Fprintf(out, "\nLeave this running, and test your migration in another terminal:\n"+
		"  %s test %s --instance %s --migration migration.sql\n",
		findings.ShellArgument(program), findings.ShellArgument(dsn), findings.ShellArgument(c.Instance))
	return nil
}
