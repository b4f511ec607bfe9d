package driver

import (
	"context"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/rehearsal/migrator"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/sql/ast"
)

// Tester makes the copies and judges the changes. It is an agent, or a part of this process.
type Tester interface {
	// Open begins a session. progress receives what its tests wait for.
	Open(ctx context.Context, progress func(message string)) (Session, error)
	// Connect opens a connection to the unchanged database.
	Connect(ctx context.Context, instance string) (*pgx.Conn, error)
}

// Session runs one test, with Run or from Start to Finish.
type Session interface {
	// Run runs a test that needs no command.
	Run(ctx context.Context, job Job) (*report.Report, error)

	// Start begins a test in which the client runs commands, and returns the address of the copy once the first one may
	// connect. Without a script, that one must apply the change.
	Start(ctx context.Context, job Job) (migrator.Address, error)
	// Continue ends the current command, unless exit is nil. It returns the name of the next one, or "".
	Continue(ctx context.Context, exit *ast.Exit) (next string, err error)
	// Finish ends the current command, if there is one, and returns the report.
	Finish(ctx context.Context, exit ast.Exit) (*report.Report, error)
	// Watch returns an error as soon as the session is lost, or nil when ctx ends.
	Watch(ctx context.Context) error

	// Close cancels an unfinished test.
	Close(ctx context.Context)
}

// Job is a change as a Tester receives it. It has at most one of Script, Upgrade and Settings.
type Job struct {
	Instance string
	Script   string
	Upgrade  int
	Settings map[string]string
	Params   map[string]string
}

// send runs a test that the tester performs alone.
func (t Test) send(ctx context.Context, job Job) (*report.Report, error) {
	session, err := t.tester.Open(ctx, t.Progress)
	if err != nil {
		return nil, err
	}
	defer session.Close(context.WithoutCancel(ctx))

	job.Instance = t.Instance
	job.Params = t.params
	return session.Run(ctx, job)
}

// start opens a session, and begins a test with commands in it. The caller must close the session.
func (t Test) start(ctx context.Context, script string) (Session, migrator.Address, error) {
	session, err := t.tester.Open(ctx, t.Progress)
	if err != nil {
		return nil, migrator.Address{}, err
	}
	if t.Check != nil {
		t.params = t.params.with("application_check", "on")
	}
	if t.Undo != nil {
		t.params = t.params.with("rollback_command", "on")
	}

	t.Progress("making a copy and starting its load")
	target, err := session.Start(ctx, Job{Instance: t.Instance, Script: script, Params: t.params})
	if err == nil && t.Check != nil && script == "" { // on a clone, the check precedes the command
		err = t.runFurtherCommands(ctx, session, target, nil)
	}
	if err != nil {
		session.Close(context.WithoutCancel(ctx))
		return nil, target, err
	}
	return session, target, nil
}
