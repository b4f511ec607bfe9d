package driver

import (
	"context"
	"errors"
	"time"

	"foreshadow/agent/rehearsal/migrations"
	"foreshadow/agent/rehearsal/migrator"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/sql/ast"
)

// testCommand runs the user's command on a copy.
func (t Test) testCommand(ctx context.Context, command Command) (*report.Report, error) {
	session, target, err := t.start(ctx, "")
	if err != nil {
		return nil, err
	}
	defer session.Close(context.WithoutCancel(ctx))

	t.Progress("running " + command.Args[0] + " on the copy")
	exit, err := command.runTimed(ctx, session, target)
	if err != nil {
		return nil, err
	}

	r, err := t.finish(ctx, session, target, exit)
	if err == nil {
		addRewrite(r, migrations.ReplaceCommand)
	}
	return r, err
}

// runTimed is like runDuring, but also returns the command's waits for a CPU, which prolong its locks.
func (c Command) runTimed(ctx context.Context, session Session, target migrator.Address) (_ *ast.Exit, err error) {
	waits := map[time.Time]time.Duration{}
	c.Waited = func(length time.Duration) { waits[time.Now()] = length }
	exit := &ast.Exit{}
	if exit.Status, err = c.runDuring(ctx, session, target); err != nil {
		return nil, err
	}

	for end, length := range waits {
		exit.Waits = append(exit.Waits, ast.CPUWait{Ago: time.Since(end), Length: length})
	}
	return exit, nil
}

// runDuring runs the command until it or the session ends, and returns its exit status.
func (c Command) runDuring(ctx context.Context, session Session, target migrator.Address) (status int, _ error) {
	running, stop := context.WithCancel(ctx)
	lost := make(chan error, 1)
	go func() {
		lost <- session.Watch(running)
		stop()
	}()

	status, err := c.Run(running, target)
	stop()

	switch cause := <-lost; {
	case ctx.Err() != nil:
		return 0, errors.New("the test was canceled")
	case cause != nil:
		return 0, cause
	}
	return status, err
}
