package server

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"foreshadow/agent/cli/help"
	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/governance/snapshots"
	"foreshadow/sql/sqlerr"
)

type verifyExportCommand struct {
	Dir string `arg:"" name:"dir" help:"Directory of the export." placeholder:"DIR"`
	Key string `help:"File of public keys that must have signed the export, one per line. Do not take it from the export." placeholder:"FILE"`

	Signers string `help:"File of people who must have signed the checkpoint with ssh-keygen: one name and public key per line." placeholder:"FILE"`

	After  string `help:"Older checkpoint, which the audit log must continue." placeholder:"CHECKPOINT"`
	Erased bool   `help:"Accept that rows were erased by erase-export, and verify the others."`
}

func (verifyExportCommand) Help() string { return help.Text("verify-export") }

// Run prints the result on one line.
func (c verifyExportCommand) Run(ctx context.Context, t terminal.Streams) error {
	t.Out = terminal.EscapeCommands(t.Out)
	m, err := c.judge(ctx)
	var unjudged *evidence.Inconclusive
	switch {
	case errors.As(err, &unjudged):
		fmt.Fprintln(t.Out, "cannot judge:", err)
		return terminal.Failure(2)
	case err != nil:
		fmt.Fprintln(t.Out, "invalid:", err)
		return terminal.Failure(1)
	}
	_, err = fmt.Fprintln(t.Out, "valid:", m)
	return err
}

func (c verifyExportCommand) judge(ctx context.Context) (m *evidence.Manifest, err error) {
	w := evidence.Requirements{After: c.After}
	if c.Key != "" {
		if w.Keys, err = evidence.ReadKeys(c.Key); err != nil {
			return nil, err
		}
	}
	if c.Signers != "" {
		if w.Signers, err = evidence.ReadSigners(c.Signers); err != nil {
			return nil, err
		}
	}
	if c.Erased {
		w.Remaining = func(dir string) (int64, error) { return snapshots.Remaining(ctx, dir) }
	}
	return evidence.Verify(c.Dir, w)
}

type eraseExportCommand struct {
	Dir   string `arg:"" name:"dir" help:"Directory of the export." placeholder:"DIR"`
	Table string `help:"Schema-qualified table name." required:"" placeholder:"SCHEMA.TABLE"`
	Where string `help:"Erase the rows in which the column's text equals the value." required:"" placeholder:"COLUMN=VALUE"`
}

func (eraseExportCommand) Help() string { return help.Text("erase-export") }

// Run prints the number of erased rows. It fails if no row matches.
func (c eraseExportCommand) Run(ctx context.Context, t terminal.Streams) error {
	column, value, ok := strings.Cut(c.Where, "=")
	if !ok || column == "" {
		return sqlerr.New(sqlerr.InvalidParameterValue, "%q is not a condition", c.Where).WithHint("Write it as column=value.")
	}
	n, err := snapshots.Erase(ctx, c.Dir, c.Table, column, value)
	if err == nil && n == 0 {
		err = sqlerr.New(sqlerr.InvalidParameterValue, "no row of %s has %s", c.Table, c.Where)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(t.Out, "%d rows of %s were erased\n", n, c.Table)
	return err
}
