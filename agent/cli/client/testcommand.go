package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/alecthomas/kong"

	"foreshadow/agent/cli/help"
	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/rehearsal/driver"
	"foreshadow/agent/rehearsal/migrator"
)

type testCommand struct {
	ConnectionFlags
	TrialFlags
	Migration         string            `help:"File or directory of the migrations to test." xor:"change" placeholder:"DIR|FILE" type:"path"`
	Queries           string            `help:"SQL file with the statements of the new version, as from foreshadow record. Those that production does not run yet are judged." placeholder:"FILE" type:"path"`
	Tool              string            `help:"Migration tool whose rules apply to the files, such as flyway, prisma@7.4 or plain. By default, it is recognized." placeholder:"NAME[@VERSION]"`
	Upgrade           int               `help:"Major version of PostgreSQL to test an upgrade to." xor:"change" placeholder:"VERSION"`
	Set               map[string]string `help:"Setting to test; may be repeated." xor:"change" placeholder:"NAME=VALUE" mapsep:"none"`
	Fix               string            `help:"Object of a finding whose fix to test. Needs the full build." xor:"change" placeholder:"OBJECT"`
	Check             string            `help:"Shell command that tests the deployed version of the application. It runs on a copy before and after the migration." placeholder:"COMMAND"`
	Rollback          bool              `help:"With --migration, also run the down migrations, after some of the application's writes, and compare the result with the original."`
	RollbackCommand   string            `help:"Shell command that undoes the command after --, such as 'rails db:rollback'. It is tested like --rollback." placeholder:"COMMAND"`
	Instance          string            `help:"Predictive instance to test on. The test runs on a copy of it. Required without --dump, --backup or --clone." placeholder:"NAME"`
	After             string            `help:"Last migration applied on the instance. It and all earlier ones are skipped." placeholder:"NAME"`
	Pending           bool              `help:"Skip the migrations listed in the migration tool's ledger on the instance."`
	OutOfOrder        bool              `help:"With --pending, confirm that deployments run a migration that precedes an applied one, as goose -allow-missing does."`
	Wait              time.Duration     `help:"How long to wait for an instance that is being built, or updated after a deployment." placeholder:"DURATION"`
	SingleTransaction bool              `help:"Run all files in one transaction, as Alembic, Knex and Flyway's group mode do."`
	AllowLoss         []string          `help:"Tables or columns whose data the migration may destroy; may be repeated." placeholder:"NAMES" sep:"none"`
	Isolate           bool              `help:"Let the command connect only to the copy. With --no-isolate, it can reach any server, and a host that cannot isolate a dump is accepted." default:"true" negatable:""`
	Keep              []string          `help:"Variable that the command gets unchanged, or .env file that may contain addresses that are not redirected; may be repeated." placeholder:"NAME"`
	Connect           string            `help:"Address that the command gets: proxy (a loopback port), direct (the agent's, for containers; needs --no-isolate) or auto." enum:"auto,proxy,direct" default:"auto"`
	DismissFile       string            `help:"File with the identifiers of statements to leave out of the load, and of accepted findings, and with the project's parameters. The default is .foreshadow-dismiss, if it exists." placeholder:"FILE" type:"path"`
	With              map[string]string `help:"Parameter of the TEST statement; may be repeated." placeholder:"NAME=VALUE" mapsep:"none"`
	WriteSafer        string            `help:"If the migration blocks, rewrite it, test the result, and write its files to this new or empty directory." placeholder:"DIR" type:"path"`
	Format            string            `help:"Report format: text, json, markdown, junit or html." enum:"text,json,markdown,junit,html" default:"text"`
	MarkdownFile      string            `help:"Also write the report to this file, as Markdown." placeholder:"FILE" type:"path"`
	JUnitFile         string            `name:"junit-file" help:"Also write the report to this file, as JUnit XML." placeholder:"FILE" type:"path"`
	HTMLFile          string            `name:"html-file" help:"Also write the report to this file, as a web page with a timeline." placeholder:"FILE" type:"path"`
	AnnotationsFile   string            `help:"Also write the findings to this file, as workflow commands that make GitHub annotate their lines." placeholder:"FILE" type:"path"`

	program []string // the command after --
}

func (testCommand) Help() string { return help.Text("test") }

func (c testCommand) hasChangeFlag() bool {
	changesServer := c.Upgrade != 0 || len(c.Set) > 0
	changesSchema := c.Migration != "" || c.Fix != ""
	return changesServer || changesSchema
}

func (c testCommand) hasProgram() bool { return len(c.program) > 0 && !c.endsWithDSN() }

// endsWithDSN reports whether -- is followed by the connection string instead of a command.
func (c testCommand) endsWithDSN() bool {
	mayBeDSN := len(c.program) == 1 && c.DSN == ""
	return c.hasChangeFlag() && mayBeDSN
}

// Validate is called by kong after parsing.
func (c testCommand) Validate(parsed *kong.Context) error {
	if err := c.validateTarget(parsed); err != nil {
		return err
	}
	if countFlag(parsed, "migration") > 1 { // kong keeps the last value, so the verdict would ignore the others
		return errors.New("give --migration once; for several files, name their directory")
	}
	if countFlag(parsed, "queries") > 1 {
		return errors.New("give --queries once; concatenate several files")
	}
	hasEmptyCheck := countFlag(parsed, "check") > 0 && c.Check == "" // as from an unset variable
	if countFlag(parsed, "check") > 1 || hasEmptyCheck {
		return errors.New("give --check once, with a command; join several commands with &&")
	}

	hasBoth := c.hasChangeFlag() && c.hasProgram()
	hasChange := c.hasChangeFlag() || c.hasProgram()
	hasNothing := !hasChange && c.Queries == ""
	if hasBoth || hasNothing {
		return errors.New("give one of --migration, --upgrade, --set, --fix, or a command after --; or only --queries")
	}

	selectsFiles := c.After != "" || c.Pending
	needsFiles := selectsFiles || c.SingleTransaction
	if c.Migration == "" && needsFiles {
		return errors.New("--after, --pending and --single-transaction need --migration")
	}
	describesTool := c.Tool != "" || c.OutOfOrder
	if c.Migration == "" && describesTool {
		return errors.New("--tool and --out-of-order need --migration")
	}
	return cmp.Or(c.validateRollback(parsed), c.checkSaferDirectory())
}

func (c testCommand) validateRollback(parsed *kong.Context) error {
	isGiven := countFlag(parsed, "rollback-command") > 0
	switch {
	case c.Rollback && c.Migration == "":
		return errors.New("--rollback needs --migration; with a command after --, give --rollback-command")
	case isGiven && !c.hasProgram():
		return errors.New("--rollback-command needs a command after --; with --migration, give --rollback")
	case isGiven && c.RollbackCommand == "", countFlag(parsed, "rollback-command") > 1:
		return errors.New("give --rollback-command once, with a command; join several commands with &&")
	}
	return nil
}

// checkSaferDirectory refuses a directory in which --write-safer could replace or mix with the user's files.
func (c testCommand) checkSaferDirectory() error {
	if c.WriteSafer == "" {
		return nil
	}
	if c.Migration == "" && !c.hasProgram() {
		return errors.New("--write-safer needs --migration, or a command after --")
	}

	entries, err := os.ReadDir(c.WriteSafer)
	switch {
	case len(entries) > 0:
		return fmt.Errorf("--write-safer: %s is not empty; name a new directory, or remove this one", c.WriteSafer)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("--write-safer: %w", err)
	}
	return nil
}

func countFlag(parsed *kong.Context, name string) (count int) {
	for _, element := range parsed.Path {
		if element.Flag != nil && element.Flag.Name == name {
			count++
		}
	}
	return count
}

func (c testCommand) Run(ctx context.Context, t terminal.Streams, trial Trial) error {
	t = t.WithEscapedErr() // for notices, and for the output of a migration tool
	if c.isTrial() {
		return c.runTrial(ctx, t, trial)
	}
	if c.endsWithDSN() {
		c.DSN = c.program[0]
		c.program = nil
	}

	out := c.newOutput(t)
	test, err := driver.Prepare(c.request(out))
	if err != nil {
		return out.printError(test.ReportOf(err), err)
	}
	if err := c.completePassword(ctx, t); err != nil {
		return terminal.Failure(2)
	}
	r, err := test.Run(ctx, c.ConnectionFlags)
	return out.print(test.Request, r, err)
}

func (c testCommand) request(out *testOutput) driver.Request {
	return driver.Request{Instance: c.Instance, Change: c.change(out.Streams), Check: c.shellCommand(c.Check, out.Streams),
		Undo:        c.shellCommand(c.RollbackCommand, out.Streams),
		QueriesFile: c.Queries, DismissFile: c.DismissFile, AllowLoss: c.AllowLoss, Params: c.With, Wait: c.Wait,
		SaferDirectory: c.WriteSafer, Progress: func(message string) { fmt.Fprintln(out.progress, "foreshadow:", message) }}
}

func (c testCommand) change(t terminal.Streams) driver.Change {
	switch {
	case c.Migration != "":
		return driver.Migrations{Path: c.Migration, Tool: c.Tool, After: c.After, Pending: c.Pending,
			OutOfOrder: c.OutOfOrder, SingleTransaction: c.SingleTransaction, Rollback: c.Rollback}
	case c.Upgrade != 0:
		return driver.Upgrade{Major: c.Upgrade}
	case len(c.Set) > 0:
		return driver.Settings{Values: c.Set}
	case c.Fix != "":
		return driver.Fix{Object: c.Fix}
	case len(c.program) == 0:
		return driver.NoChange{}
	}
	return c.command(c.program, t)
}

// shellCommand returns nil for an empty text. The command gets no input, because only the first one to run could read that.
func (c testCommand) shellCommand(text string, t terminal.Streams) *driver.Command {
	if text == "" {
		return nil
	}
	t.In = nil
	return new(c.command(migrator.ShellArguments(text), t))
}

// command sends all output to standard error, because standard output is for the report.
func (c testCommand) command(args []string, t terminal.Streams) driver.Command {
	return driver.Command{Command: migrator.Command{Args: args, Env: os.Environ(), Route: migrator.Route(c.Connect),
		Isolate: c.Isolate, Dir: migrator.WorkingDirectory{}, Keep: c.Keep, Input: t.In, Output: t.Err,
		Exited: func() { terminal.EndLine(t.Err) }}}
}
