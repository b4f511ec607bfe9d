// Package driver runs a test from the client's side: it reads the user's files or runs the user's command, has a Tester
// test them, and adds the files' names and lines to its report. The command "foreshadow test" calls it, for a
// running agent and for a trial alike. It prints nothing, and must build without cgo.
package driver

import (
	"context"
	"time"

	"foreshadow/agent/rehearsal/migrator"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/sql/sqlerr"
)

// Request describes a test.
type Request struct {
	Instance string
	Change   Change
	Check    *Command // of the application, which runs before and after a migration; may be nil
	Undo     *Command // rolls back what the command in Change has applied; may be nil

	QueriesFile string            // has the statements of the new version; may be empty
	DismissFile string            // if empty, the default one is read if it exists
	AllowLoss   []string          // tables and columns
	Params      map[string]string // of the TEST statement

	Wait           time.Duration // for an instance that is being built or updated
	SaferDirectory string        // if set, a migration that blocks is rewritten to there, and tested again

	Remarks  []string // for the report, such as what a trial has left out of its dump
	Progress func(message string)
}

// Change is what a test applies to the copy.
//
//sumtype:decl
type Change interface{ change() }

// Migrations are the files of a migration tool.
type Migrations struct {
	Path, Tool, After                      string
	Pending, OutOfOrder, SingleTransaction bool
	Rollback                               bool // the down migrations are tested too
}

// Command is a migration tool's own command, or a check of the application.
type Command struct{ migrator.Command }

// Upgrade is an upgrade to a major version.
type Upgrade struct{ Major int }

// Settings are new values of the server's settings.
type Settings struct{ Values map[string]string }

// Fix is the script that resolves the findings about an object.
type Fix struct{ Object string }

// NoChange tests only the new statements.
type NoChange struct{}

func (Migrations) change() {}
func (Command) change()    {}
func (Upgrade) change()    {}
func (Settings) change()   {}
func (Fix) change()        {}
func (NoChange) change()   {}

// Test is a request whose inputs have been read and checked.
type Test struct {
	Request
	params parameters // with the contents of the files
	piped  *string    // the migration, if it has come from a pipe, which can be read only once
	tester Tester
	agent  Agent // nil unless it is the tester
}

// Prepare finds the mistakes in a request that need no agent, because getting a copy can take long.
func Prepare(q Request) (_ Test, err error) {
	t := Test{Request: q}
	if t.params, err = readParameters(q); err != nil {
		return t, err
	}

	if err := q.validateCheck(); err != nil {
		return t, err
	}

	switch change := q.Change.(type) {
	case Migrations:
		t.piped, err = t.precheck(change)
	case Command:
		if err = change.Check(); err == nil && q.Undo != nil {
			err = q.Undo.Check()
		}
	case Fix:
		err = checkFixIsAvailable()
	case Upgrade, Settings, NoChange:
	}
	return t, err
}

// Run runs the test on an agent, and returns its report.
func (t Test) Run(ctx context.Context, agent Agent) (*report.Report, error) {
	t.agent = agent
	return t.RunOn(ctx, agentTester{agent})
}

// RunOn is like Run for any tester.
func (t Test) RunOn(ctx context.Context, tester Tester) (*report.Report, error) {
	t.tester = tester
	t.params = t.askForRewrite()
	r, err := t.runUntilPrepared(ctx)
	if err != nil {
		return nil, err
	}

	locateQueries(r, t.QueriesFile)
	if t.SaferDirectory != "" {
		t.proveRewrite(ctx, r)
	}
	r.AddRemarks(t.Remarks...)
	return r, nil
}

// runUntilPrepared repeats the test of a command that has failed on rows that only the instance has. The agent asks for
// that only if the command got further than before.
func (t Test) runUntilPrepared(ctx context.Context) (*report.Report, error) {
	for {
		r, err := t.runWhenReady(ctx)
		if err != nil {
			return nil, err
		}
		expected := r.Unstored.ExpectedDDL
		if expected == "" || expected == t.params["expected_ddl"] {
			return r, nil
		}

		t.params = t.params.with("expected_ddl", expected)
		t.Progress("only rows of the instance violate a constraint; testing again without them")
	}
}

// runOnce applies the change to a new copy.
func (t Test) runOnce(ctx context.Context) (*report.Report, error) {
	switch change := t.Change.(type) {
	case Migrations:
		return t.testMigrations(ctx, change)
	case Command:
		return t.testCommand(ctx, change)
	case Fix:
		return t.testFix(ctx, change)
	case Upgrade:
		return t.send(ctx, Job{Upgrade: change.Major})
	case Settings:
		return t.send(ctx, Job{Settings: change.Values})
	case NoChange:
	}
	return t.send(ctx, Job{})
}

// NeedsFullBuild returns the error for a command or a flag that the client build lacks.
func NeedsFullBuild(feature string) error {
	return sqlerr.New(sqlerr.FeatureNotSupported, "%s needs the full build, and this is the client build", feature).
		WithHint("The full build runs on Linux with glibc. Install the package foreshadow, or build it with CGO_ENABLED=1.")
}
