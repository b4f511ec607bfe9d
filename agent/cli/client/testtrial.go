package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"foreshadow/agent/rehearsal/report"

	"github.com/alecthomas/kong"

	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/rehearsal/driver"
	"foreshadow/sql/sqlerr"
)

// TrialFlags describe a test that needs no running agent. They have no environment variables, because those of the same
// names configure the commands dev and run.
type TrialFlags struct {
	Dump         string   `help:"Test on this dump instead of on a running agent. It may also be the connection string of a server to dump. Needs the full build." placeholder:"FILE|DSN" env:"-"`
	Backup       string   `help:"Test on a copy of this base backup, snapshot or data directory of a stopped server, which is only read. Needs the full build." placeholder:"DIR" env:"-"`
	Clone        string   `help:"Test on this disposable server, and change it for good. It must have been marked. Needs the full build." placeholder:"DSN" env:"-"`
	LoadFrom     []string `help:"With --dump, --backup or --clone, a server whose statements are the load, or a file from foreshadow save-load; may be repeated for standbys." placeholder:"DSN|FILE" sep:"none" env:"-"`
	DataDir      string   `help:"With --dump or --backup, a directory that keeps the restored database while that is unchanged. By default a temporary one is used and removed." placeholder:"DIR" env:"-"`
	Database     string   `help:"Database to test in a backup, or in the output of pg_dumpall. Any other dump is restored under this name, by default shop." placeholder:"NAME" env:"-"`
	GenerateRows bool     `help:"With --dump, test on an instance with the rows that are expected in 90 days, instead of scaling the durations. That takes several times as long." env:"-"`
}

func (f TrialFlags) isTrial() bool { return f.Dump != "" || f.Backup != "" || f.Clone != "" }

func (f TrialFlags) flagOfSource() string {
	switch {
	case f.Backup != "":
		return "--backup"
	case f.Clone != "":
		return "--clone"
	}
	return "--dump"
}

// TrialTest is a test on a dump, a backup or a clone. The trial calls one of the functions that run it and print its report.
type TrialTest struct {
	TrialFlags
	Instance     string
	Isolate      bool              // the host must be able to isolate the restored database
	TestsFiles   bool              // the test runs migration files, without a check of the application
	TestsCommand bool              // the same for a tool's command
	TestsTwice   bool              // the test of safer files may follow
	AddRemark    func(text string) // adds to the report what its reader must know about the trial

	RunDirectly func(driver.Tester)
	RunOnAgent  func(dsn string)
}

// Trial restores a dump or a backup, runs the test, and stops all servers. It reports its progress to t.Err. Only the full
// build can do that.
type Trial func(ctx context.Context, t terminal.Streams, test TrialTest) error

// DefaultTrialInstance is the name of a trial's instance.
const DefaultTrialInstance = "trial"

// validateTarget checks that the flags name an agent's instance, a dump, a backup or a clone.
func (c testCommand) validateTarget(parsed *kong.Context) error {
	isGiven := func(flag string) bool { return countFlag(parsed, flag) > 0 }
	hasDSN := countArguments(parsed) > 0 || c.endsWithDSN()
	hasConnection := hasDSN || slices.ContainsFunc([]string{"host", "port", "username", "dbname"}, isGiven)
	needsCopies := []string{"upgrade", "set", "write-safer"}

	switch {
	case !c.isTrial() && isGiven("load-from"):
		return errors.New("--load-from needs --dump, --backup or --clone")
	case c.Dump == "" && c.Backup == "" && slices.ContainsFunc([]string{"data-dir", "database"}, isGiven):
		return errors.New("--data-dir and --database need --dump or --backup")
	case !c.isTrial() && c.Instance == "":
		return errors.New("missing flags: --instance=NAME, or --dump=FILE, --backup=DIR or --clone=DSN for a test without an agent")
	case countFlag(parsed, "dump")+countFlag(parsed, "backup")+countFlag(parsed, "clone") > 1:
		return errors.New("give only one of --dump, --backup and --clone, and give it once")
	case c.GenerateRows && c.Dump == "":
		return errors.New("--generate-rows needs --dump")
	case c.Clone != "" && slices.ContainsFunc(needsCopies, isGiven):
		return errors.New("--upgrade, --set and --write-safer need a second copy, so use --dump or --backup instead of --clone")
	case c.isTrial() && hasConnection:
		return fmt.Errorf("%s needs no agent, so give no connection; to read a server's statements, use --load-from", c.flagOfSource())
	}
	return nil
}

func countArguments(parsed *kong.Context) (count int) {
	for _, element := range parsed.Path {
		if element.Positional != nil {
			count++
		}
	}
	return count
}

// runTrial runs the test on servers of its own. The report is printed before they are stopped.
func (c testCommand) runTrial(ctx context.Context, t terminal.Streams, trial Trial) error {
	ctx, stop := terminal.UntilHangup(ctx)
	defer stop()
	defer catchClosedPipe()()

	c.Instance = cmp.Or(c.Instance, DefaultTrialInstance)
	out := c.newOutput(t)
	request := c.request(out)
	if trial == nil {
		err := driver.NeedsFullBuild(c.flagOfSource())
		return out.printError(request.ReportOf(err), err)
	}
	test, err := driver.Prepare(request)
	if err != nil {
		return out.printError(request.ReportOf(err), err)
	}

	var status error
	var hasReport bool
	printReport := func(r *report.Report, err error) {
		if err != nil && ctx.Err() != nil {
			err = sqlerr.New(sqlerr.QueryCanceled, "the test was canceled")
		}
		status = out.print(test.Request, r, err)
		hasReport = true
	}
	progress := t
	progress.Err = out.progress
	err = trial(ctx, progress, TrialTest{TrialFlags: c.TrialFlags, Instance: c.Instance, Isolate: c.Isolate,
		TestsFiles:   c.Migration != "" && c.Check == "",
		TestsTwice:   c.WriteSafer != "",
		TestsCommand: c.hasProgram() && c.Check == "",
		AddRemark:    func(text string) { test.Remarks = append(test.Remarks, text) },
		RunDirectly:  func(tester driver.Tester) { printReport(test.RunOn(ctx, tester)) },
		RunOnAgent:   func(dsn string) { printReport(test.Run(ctx, ConnectionFlags{DSN: dsn})) }})

	if hasReport {
		terminal.PrintError(err, t.Err) // a failure to clean up does not change the verdict
		return status
	}
	err = cmp.Or(ctx.Err(), err)
	return out.printError(test.ReportOfTrial(err), err)
}
