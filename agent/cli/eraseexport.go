package cli

import (
	"context"
	"fmt"

	"foreshadow/agent/governance/snapshots"
	"foreshadow/sql/sqlerr"
)

type eraseExportCommand struct {
	Dir   string `arg:"" name:"dir" help:"Folder of the export." placeholder:"DIR"`
	Table string `help:"The table, with its schema." required:"" placeholder:"SCHEMA.TABLE"`
	Where string `help:"Which rows: those whose column has this value as text." required:"" placeholder:"COLUMN=VALUE"`
}

// Help is shown by --help.
func (eraseExportCommand) Help() string {
	return `Removes rows from what EXPORT SNAPSHOT has written, such as those about a person. The others can still be
verified, with verify-export --erased. Other copies of the export, and the agent's own history, keep the rows.`
}

// Run says how many rows were erased; none is an error.
func (c eraseExportCommand) Run(ctx context.Context, t terminal) error {
	column, value, err := snapshots.Condition(c.Where)
	if err != nil {
		return err
	}
	n, err := snapshots.Erase(ctx, c.Dir, c.Table, column, value)
	if err == nil && n == 0 {
		err = sqlerr.New(sqlerr.InvalidParameterValue, "no row of %s has %s", c.Table, c.Where)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(t.out, "%d rows of %s were erased\n", n, c.Table)
	return err
}
