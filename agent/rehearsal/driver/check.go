package driver

import (
	"context"

	"foreshadow/agent/rehearsal/migrator"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/sql/ast"
	"foreshadow/sql/sqlerr"
)

// validateCheck returns the reason why the check of the application cannot be run.
func (q Request) validateCheck() error {
	if q.Check == nil {
		return nil
	}
	switch q.Change.(type) {
	case Upgrade, Settings, NoChange:
		return sqlerr.New(sqlerr.InvalidParameterValue, "--check needs a migration").
			WithHint("Use it with --migration, --fix, or a command after --.")
	case Migrations, Command, Fix:
	}

	if err := q.Check.Check(); err != nil {
		e := sqlerr.From(err)
		return sqlerr.New(e.Code, "--check: %s", e.Message).WithHint("%s", e.Hint)
	}
	return nil
}

// testScriptAndCheck has the tester run a migration, and runs the check of the application on its copies.
func (t Test) testScriptAndCheck(ctx context.Context, script string) (*report.Report, error) {
	session, target, err := t.start(ctx, script)
	if err != nil {
		return nil, err
	}
	defer session.Close(context.WithoutCancel(ctx))
	return t.finish(ctx, session, target, nil)
}

// finish runs the check of the application and the rollback when the tester asks for them, and returns the report. exit is
// that of the migration's command, or nil after a script.
func (t Test) finish(ctx context.Context, session Session, target migrator.Address, exit *ast.Exit) (*report.Report, error) {
	if t.Check == nil && t.Undo == nil {
		return session.Finish(ctx, *exit)
	}

	if err := t.runFurtherCommands(ctx, session, target, exit); err != nil {
		return nil, err
	}
	return session.Finish(ctx, ast.Exit{})
}

// runFurtherCommands ends the current command unless exit is nil, and runs those that the tester asks for, other than the
// migration.
func (t Test) runFurtherCommands(ctx context.Context, session Session, target migrator.Address, exit *ast.Exit) error {
	for {
		next, err := session.Continue(ctx, exit)
		if err != nil || next == "" || next == ast.MigrationCommand {
			return err
		}

		t.Progress("running the " + next)
		if next == ast.RollbackCommand {
			if exit, err = t.Undo.runTimed(ctx, session, target); err != nil {
				return err
			}
			continue
		}

		status, err := t.Check.runDuring(ctx, session, target)
		if sqlerr.Code(err) == sqlerr.ObjectNotInState { // it has tried only other servers, which the verdict will reflect
			t.Progress(sqlerr.From(err).Message)
		} else if err != nil {
			return err
		}
		exit = &ast.Exit{Status: status}
	}
}
